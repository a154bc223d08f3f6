/** Follows docs/reconcile.md with exports of a generated ledger, and compares each decision with the truth. */
import { hash } from "node:crypto";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { reconcileCommand } from "../../src/cli/commands/reconcile/command.ts";
import { decisionsOf, whyNotApplicable } from "../../src/reconcile/decisions.ts";
import { downstreamKeyOf } from "../../src/reconcile/downstream-key.ts";
import { blockOf, page } from "../docs/followed.ts";
import { compare, DAY, unknown } from "./compare.ts";
import { PROVIDERS, type Provider, type Try } from "./providers.ts";

const SEED = Number(process.env.ONCEWARD_SEED ?? 45);
const RUNS = Number(process.env.LEDGER_RUNS ?? 40);

/** The options of the page's command for a provider, as the CLI reads them, in the words of the file's language. */
function optionsOf(provider: string, translate: (word: string) => string) {
  const line = blockOf(page("docs/reference/exports.md"), provider).replaceAll("\\\n", "");
  const words = [...line.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word);
  const command = reconcileCommand();
  command.parseOptions(words.slice(2).map((word) => word.split("=").map(translate).join("=")));
  return command.opts();
}

const uuidOf = (n: number) => hash("md5", `${n}`).replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");

/** The record's key, and what the effect sends to the provider. */
const KEYS = {
  counter: (n: number) => [`order-${n}`, `order-${n}`],
  number: (n: number) => [`${n}`, `${n}`],
  uuid: (n: number) => [uuidOf(n).toUpperCase(), uuidOf(n).toUpperCase()],
  guard: (n: number) => [`${hash("md5", `user ${n % 7}`)}:${uuidOf(n)}`, uuidOf(n)],
  downstream: (n: number) => [`${n}`, downstreamKeyOf(unknown(`${n}`).address)],
} satisfies Record<string, (n: number) => [key: string, reference: string]>;

const CHANGES: readonly ((reference: string) => string)[] = [
  (text) => (text === text.toLowerCase() ? text.toUpperCase() : text.toLowerCase()),
  (text) => text.replaceAll("-", ""),
  (text) => `#${text}`,
  (text) => `WC-${text}`,
  (text) => `Order ${text} (web)`,
  (text) => `${text}_retry`,
  (text) => text.slice(0, 20),
  (text) => text.slice(-20),
  (text) => `SHOP ${text}`.slice(0, 35),
  (text) => text.replace("order-", ""),
];

/** What another sales channel sends: its own reference, and the record's in a text of another column. */
const CHANNELS: readonly ((reference: string) => [reference: string, text: string])[] = [
  (text) => ["", text],
  (text) => ["", `Order ${text}`],
  (text) => ["NOTPROVIDED", `Payout ${text.toUpperCase()}, thank you`],
  (text) => ["WC-A", JSON.stringify({ note: "tea ".repeat(300), order: text })],
  (text) => ["paid-before", `Also for ${text}`],
];

const order = fc.record({
  declines: fc.constantFrom(0, 0, 1, 2),
  last: fc.constantFrom(undefined, "charged", "charged", "pending"),
  refund: fc.constantFrom(undefined, undefined, "full", "partial"),
  /** The index of the change that the provider made to the reference of the last try. */
  change: fc
    .option(fc.nat(CHANGES.length - 1), { freq: 2, nil: undefined })
    .chain((change) => fc.constantFrom(undefined, change)),
  /** The index of the channel of the last try, if it is not the usual one. */
  channel: fc.oneof(
    { arbitrary: fc.constant(undefined), weight: 4 },
    { arbitrary: fc.nat(CHANNELS.length - 1), weight: 1 },
  ),
  /** Its last try came after the export. */
  isLate: fc.constantFrom(false, false, false, false, true),
  /** Otherwise its effect has finished, and only its rows are in the export. */
  isUnknown: fc.constantFrom(true, true, false),
});

const outage = fc.record({
  orders: fc.array(order, { minLength: 10, maxLength: 60 }),
  keys: fc.constantFrom(...Object.values(KEYS)),
  first: fc.constantFrom(1, 95, 99_980),
  language: fc.nat(),
  files: fc.integer({ min: 1, max: 3 }),
  separator: fc.constantFrom(",", ";", "\t"),
  isNewestFirst: fc.boolean(),
  picks: fc.iterator(fc.nat(), { minLength: Infinity }),
});

function generate(
  provider: Provider,
  { orders, keys, first, picks }: typeof outage extends fc.Arbitrary<infer T> ? T : never,
) {
  const pick = <Word>(words: readonly Word[]) => words[(picks.next().value ?? 0) % words.length] as Word;
  let id = 1000;
  return orders.map(({ declines, last, refund, change, channel, isLate, isUnknown }, n) => {
    const [key, reference] = keys(first + n) as [string, string];
    const outcomes = [...Array<Try["outcome"]>(declines).fill("declined"), ...(last ? [last] : [])];
    const changed = (change !== undefined && CHANGES[change]?.(reference)) || reference;
    const moved = channel === undefined ? undefined : CHANNELS[channel]?.(reference);
    const tries = outcomes.map((outcome, at): Try => {
      const isLast = at === outcomes.length - 1;
      return {
        id: id++,
        reference: isLast ? (moved?.[0] ?? changed) : reference,
        outcome,
        refund: outcome === "charged" ? refund : undefined,
      };
    });
    const late = { startedAt: "2026-12-01T00:10:00Z", activeUntil: "2026-12-01T00:11:00Z" };
    const record = { ...unknown(key), ...(isLate && late) };
    const isChanged = (changed !== reference || moved !== undefined) && tries.length > 0;
    const decided = isLate || isChanged || last === "pending" ? undefined : last === "charged" ? "SUCCEEDED" : "RETRY";
    const exported = (isLate ? tries.slice(0, -1) : tries).map((one) => {
      const rows = provider.rowsOf(one, pick);
      const at = provider.header.indexOf(provider.otherColumn);
      return { one, rows: moved && one === tries.at(-1) ? rows.map((cells) => cells.with(at, moved[1])) : rows };
    });
    const openRows = exported.flatMap(({ one, rows }) => (one.outcome === "declined" ? [] : rows));
    return { record, reference, isUnknown, last, decided, rows: exported.flatMap(({ rows }) => rows), openRows };
  });
}

/** The columns of these layouts that hold amounts, dates or ids, in which a short number is no key. */
const NO_TEXT = /amount|gross|total|fee|betrag|date|time|created|buchungstag|^(transaction )?id$|psp|konto/i;

describe.each(Object.entries(PROVIDERS))("an export of %s", (name, provider) => {
  const languages = [{}, ...(provider.languages ?? [])] as Record<string, string>[];

  it("never releases a charge or resolves what was not charged, and decides the rest", async () => {
    const seen = { SUCCEEDED: 0, RETRY: 0, undefined: 0 };
    const property = fc.property(outage, async (generated) => {
      const { language, files, separator, isNewestFirst } = generated;
      const translate = (word: string) => languages[language % languages.length]?.[word] ?? word;
      const ledger = generate(provider, generated);
      // The first order was paid, so that the export has a row that the conditions name.
      const paid = provider.rowsOf(
        { id: 1, reference: "paid-before", outcome: "charged" },
        (words) => words[0] as never,
      );
      const rows = [...paid, ...ledger.flatMap((one) => one.rows)];
      if (isNewestFirst) rows.reverse();
      const line = (cells: readonly string[]) =>
        `${cells.map((cell) => `"${translate(cell).replaceAll('"', '""')}"`).join(separator)}\r\n`;
      const size = Math.ceil(rows.length / files);
      const parts = Array.from({ length: files }, (_, n) => [provider.header, ...rows.slice(n * size, (n + 1) * size)]);
      const unknowns = ledger.filter(({ isUnknown }) => isUnknown);
      const { result } = await compare(
        unknowns.map(({ record }) => record),
        parts.map((part) => `\ufeff${part.map(line).join("")}`),
        { ...optionsOf(name, translate), retryMissing: DAY, trustKeyColumn: true },
      );
      expect(whyNotApplicable(result)).toBeUndefined();
      const decisions = new Map(decisionsOf(result).map(({ record, resolution }) => [record, resolution]));
      const openCells = ledger
        .flatMap(({ openRows }) => openRows)
        .flatMap((cells) => cells.filter((_, at) => !NO_TEXT.test(provider.header[at] ?? "")));
      const openText = openCells.join("\n");
      const allText = rows.flat().join("\n");
      for (const { record, reference, last, decided } of unknowns) {
        const decision = decisions.get(record);
        const note = result.undecided.find((one) => one.record === record)?.note;
        const about = `${record.address.key}, ${last ?? "not charged"}: ${note}`;
        if (decision === "SUCCEEDED") expect(last, about).toBe("charged");
        if (decision === "RETRY") expect(last, about).toBeUndefined();
        if (decision === "RETRY") expect(openText, about).not.toMatch(new RegExp(`(?<![\\w-])${reference}\\b`, "i"));
        // A short number can occur in the rows of other orders by chance.
        const isChance = decided === "RETRY" && /^\d{1,4}$/.test(record.address.key) && decision === undefined;
        if (isChance) expect(allText, about).toContain(record.address.key);
        else if (decided !== undefined) expect(decision, about).toBe(decided);
        seen[`${decision}`]++;
      }
    });
    await fc.assert(property, { seed: SEED, numRuns: RUNS });
    expect(Math.min(...Object.values(seen))).toBeGreaterThan(RUNS);
  });

  it("decides nothing wrongly without conditions", async () => {
    const property = fc.property(outage, async (generated) => {
      const translate = (word: string) => languages[generated.language % languages.length]?.[word] ?? word;
      const ledger = generate(provider, generated);
      const csv = [provider.header, ...ledger.flatMap(({ rows }) => rows)].map(
        (cells) => `${cells.map(translate).join("\t")}\n`,
      );
      const { keyColumn, keyInText } = optionsOf(name, translate);
      const { result } = await compare(
        ledger.map(({ record }) => record),
        csv.join(""),
        { keyColumn, keyInText },
      );
      const charged = ledger.filter(({ last }) => last === "charged").map(({ record }) => record);
      expect(
        decisionsOf(result).filter(({ record, resolution }) => resolution === "RETRY" || !charged.includes(record)),
      ).toEqual([]);
    });
    await fc.assert(property, { seed: SEED, numRuns: RUNS / 4 });
  });
});
