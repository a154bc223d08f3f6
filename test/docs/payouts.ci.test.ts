/** docs/payouts.md, followed from its text against a sidecar and a mock bank. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { DAY, HOUR, MINUTE } from "../support/commands.ts";
import { type Fate, openBank, type Transfer } from "./bank.ts";
import { openClockedSidecar } from "./clocked-sidecar.ts";
import { blockOf, page } from "./followed.ts";
import { expectShown } from "./shown.ts";

const GUIDE = page("docs/payouts.md");
const CLIENT = new URL("../../clients/typescript/src/index.ts", import.meta.url).href;
const JOB_STARTS_AT = Date.parse("2026-11-30T09:00Z");
const keyOf = (seller: number | string): string => `2026-11/seller-${seller}`;
const BATCH = Array.from({ length: 500 }, (_, n) => ({ key: keyOf(n + 1), iban: `DE${n + 1}`, cents: 1000 + n }));
const REJECTED = "DE3";
/** The bank responds to this many orders before the crash. */
const ANSWERED = 200;
/** What becomes of the orders that the job's ten workers have in flight at the crash. */
const IN_FLIGHT: readonly Fate[] = [...Array(6).fill("silent"), ...Array(4).fill("lost")];

async function open(referenceLength: number) {
  const journal = /^ONCEWARD_JOURNAL=(\w+) onceward serve$/m.exec(blockOf(GUIDE, "serve"))?.[1] ?? "";
  const { folder, env, advance, shell } = await openClockedSidecar({ ONCEWARD_JOURNAL: journal }, JOB_STARTS_AT - DAY);
  advance(DAY);
  const blocked = Promise.withResolvers<void>();
  let orders = 0;
  const { url, transfers } = await openBank(({ iban }) => {
    if (++orders === ANSWERED + IN_FLIGHT.length) blocked.resolve();
    return IN_FLIGHT[orders - ANSWERED - 1] ?? (iban === REJECTED ? "rejected" : "paid");
  });
  const job = blockOf(GUIDE, "job").replace("@onceward/client", CLIENT);
  writeFileSync(join(folder, "pay.mjs"), job.replace("slice(0, 35)", `slice(0, ${referenceLength})`));
  writeFileSync(join(folder, "batch.json"), JSON.stringify(BATCH));
  const variables = { BANK_URL: url, PATH: `${dirname(process.execPath)}:${process.env.PATH}` };
  return {
    transfers,
    advance,
    read: (name: string): string => readFileSync(join(folder, name), "utf8"),
    sh: (command: string): Promise<string> => shell(command, variables),
    async runAndKill(): Promise<void> {
      const options = { cwd: folder, env: { ...env, ...variables }, stdio: "ignore" } as const;
      const child = spawn(process.execPath, ["pay.mjs", "batch.json"], options);
      const closed = once(child, "close");
      await Promise.race([blocked.promise, closed]);
      child.kill("SIGKILL");
      expect(await closed).toEqual([null, "SIGKILL"]);
    },
    exportAs(name: string, rows: readonly Transfer[]): void {
      const lines = rows.map(({ id, reference, status }) => `${id},${reference},${status}\n`);
      writeFileSync(join(folder, name), `id,reference,status\n${lines.join("")}`);
      // `reconcile` rejects a period that ends after its file was saved.
      utimesSync(join(folder, name), new Date(JOB_STARTS_AT + DAY), new Date(JOB_STARTS_AT + DAY));
    },
  };
}

/** The commands of a marked block, each with the output that the page shows. */
function commandsOf(name: string): { command: string; shown: string }[] {
  const steps = blockOf(GUIDE, name).matchAll(/^((?:.*\\\n)*[^#\n].*)\n((?:# .*\n)*)/gm);
  return [...steps].map(([, command = "", shown = ""]) => ({ command, shown: shown.replace(/^# /gm, "") }));
}

it.each([35, 18])(
  "pays each seller once, with references of %i characters",
  { timeout: 5 * MINUTE },
  async (length) => {
    const { transfers, advance, read, sh, runAndKill, exportAs } = await open(length);
    const follow = async (name: string): Promise<void> => {
      let token = "";
      for (const { command, shown } of commandsOf(name)) {
        const printed = await sh(command.replace("<token>", token));
        expectShown(printed, shown, `${command}\n${printed}`);
        token = /^token +(\d+)$/m.exec(printed)?.[1] ?? "";
      }
    };
    const expectEachOnce = (): void => {
      const orders = (rows: readonly { iban: string; cents: number }[]) =>
        rows.map((row) => `${row.iban} ${row.cents}`);
      expect(orders(transfers).toSorted()).toEqual(orders(BATCH).toSorted());
    };
    const verifyCommand = commandsOf("verify")[0]?.command;
    const differences = async (): Promise<string[]> => {
      await sh(`${verifyCommand} --json > report.json`);
      const report: { differences: { kind: string; key: string }[] } = JSON.parse(read("report.json"));
      return report.differences.map(({ kind, key }) => `${kind} ${key}`);
    };

    await runAndKill();
    expect(transfers).toHaveLength(ANSWERED + 6);
    advance(MINUTE);
    await follow("crash");
    expect(transfers).toHaveLength(BATCH.length - 4);

    advance(4 * HOUR);
    exportAs("morning.csv", transfers);
    await follow("settle");
    expectEachOnce();

    await follow("list");
    const listed = read("paid.csv").trim().split(/\r?\n/).slice(1);
    const states = BATCH.filter(({ iban }) => iban !== REJECTED).map(({ key }) => `${key},SUCCEEDED`);
    expect(listed.map((line) => line.split(",").slice(3, 5).join()).toSorted()).toEqual(states.toSorted());

    advance(DAY);
    exportAs("statement.csv", transfers);
    expect(await sh(`${verifyCommand}; echo "status $?"`)).toMatch(/^Matched: 500$.*^status 0$/ms);
    const foreign = "f".repeat(length);
    const statement = transfers.flatMap((transfer): Transfer[] => {
      if (transfer.iban === "DE11") return [];
      if (transfer.iban === "DE12") return [transfer, { ...transfer, id: "tr_doubled" }];
      if (transfer.iban === "DE13") return [transfer, { ...transfer, id: "tr_foreign", reference: foreign }];
      return [transfer.iban === "DE42" ? { ...transfer, status: "returned" } : transfer];
    });
    exportAs("statement.csv", statement);
    await follow("verify");
    const left = [`REPEATED ${keyOf(12)}`, `NO_ROW ${keyOf(11)}`, `NO_RECORD ${foreign}`];
    expect(await differences()).toEqual([...left, `ROW_FAILED ${keyOf(42)}`]);

    await follow("amend");
    expect(await differences()).toEqual(left);
    advance(80 * DAY);
    expect(await sh("node pay.mjs batch.json")).toContain('{"done":498,"failed":2,"later":0,"review":0}');
    expectEachOnce();
  },
);
