/** Lists a campaign's journal as an operator does, and compares it with the ledger. */
import { countByKey, journalViolations, printedHoles } from "../journal.ts";
import type { Observed } from "./check.ts";

interface Listing extends Pick<Observed, "requests" | "ledger"> {
  readonly namespaces: readonly string[];
  /** Runs `onceward`, which exits with 1 for a hole. */
  readonly run: (args: readonly string[]) => Promise<{ stdout: string; stderr: string }>;
  /** Whether a hole with this explanation may lack rows. */
  readonly excuses: (why: string) => boolean;
}

/** The guard puts a hash of the scope and a colon before the sender's key. */
export function keyOf({ address }: { readonly address: { readonly key: string } }): string {
  return address.key.slice(address.key.indexOf(":") + 1);
}

export async function checkJournal({ namespaces, run, excuses, requests, ledger }: Listing) {
  const printed = await Promise.all(
    namespaces.map((one) => run(["list", "--namespace", one, "--state", "succeeded", "--json"])),
  );
  const rows = printed.flatMap(({ stdout }) => stdout.match(/.+/g) ?? []).map((line) => keyOf(JSON.parse(line)));
  const holes = printed.flatMap(({ stderr }) => printedHoles(stderr));
  // A webhook is acknowledged before its delivery, which may succeed at any later time.
  const successes = requests.flatMap(({ path, key, sentAt: from, acknowledgedAt }) => {
    return acknowledgedAt === undefined ? [] : [{ key, from, to: path === "webhook" ? Infinity : acknowledgedAt }];
  });
  const excused = holes.filter(({ why }) => excuses(why));
  const violations = journalViolations({ rows, holes: excused, successes, effects: countByKey(ledger) });
  const keys = new Set(rows);
  const withoutRow = successes.filter(({ key }) => !keys.has(key)).length;
  return {
    violations,
    summary: `journal: ${rows.length} rows, ${holes.length} holes, ${withoutRow} successes without a row`,
  };
}
