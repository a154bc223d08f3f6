/** The caller of docs/calling.md, run from the page's text against a sidecar and a mock bank. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer, text } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { effectIdOf } from "../../src/cli/effect-row.ts";
import { DAY, MINUTE } from "../support/commands.ts";
import { type Fate, openBank } from "./bank.ts";
import { openClockedSidecar } from "./clocked-sidecar.ts";
import { blockOf, page } from "./followed.ts";

const SLOW = { timeout: 3 * MINUTE };
const LEASE_MS = 2 * MINUTE;
const PAID = '{"id": "tr_1", "status": "paid"}';
const RECORD = "payout-1 -n payouts -o transfer";

/** The bank treats the orders as `fates` says, and pays any later ones. With `crashes`, it kills the first caller. */
async function open(fates: Fate[] = [], crashes = false) {
  const sidecar = await openClockedSidecar({ ONCEWARD_JOURNAL: "90d", ONCEWARD_WEB_LISTEN: "127.0.0.1:0" });
  let child: ChildProcess | undefined;
  const bank = await openBank(() => {
    if (crashes && fates.length > 0) child?.kill("SIGKILL");
    return fates.shift() ?? "paid";
  });
  writeFileSync(`${sidecar.folder}/pay.py`, blockOf(page("docs/calling.md"), "caller"));
  const url = `http://${sidecar.ready.web}`;
  /** Returns the last line that the program printed, or the signal that killed it. */
  const pay = async ({ key = "payout-1", cents = "100", via = url } = {}): Promise<string> => {
    const env = { PATH: process.env.PATH, HOME: process.env.HOME, ONCEWARD_URL: via, BANK_URL: bank.url };
    const started = spawn("python3", ["pay.py", key, "DE02", cents], { cwd: sidecar.folder, env });
    child = started;
    const [out, errors] = await Promise.all([text(started.stdout), text(started.stderr), once(started, "close")]);
    return started.signalCode ?? (out + errors).trim().split("\n").at(-1) ?? "";
  };
  return { ...sidecar, ...bank, url, pay };
}

it("pays once for concurrent and late retries, and rejects another amount", SLOW, async () => {
  const { pay, transfers, advance } = await open();
  const printed = await Promise.all([pay(), pay(), pay()]);
  expect(new Set(printed).difference(new Set(["NotRun: IN_PROGRESS"]))).toEqual(new Set([PAID]));
  advance(89 * DAY);
  expect([await pay(), await pay({ cents: "200" })]).toEqual([PAID, "NotRun: MISMATCH"]);
  const reference = effectIdOf({ namespace: "payouts", operation: "transfer", stream: "", key: "payout-1" });
  expect(transfers).toMatchObject([{ iban: "DE02", cents: 100, reference }]);
});

it.each([
  ["a crash", true, "SIGKILL"],
  ["a timeout", false, "TimeoutError: timed out"],
])("finds the transfer after %s that paid", SLOW, async (_, crashes, ending) => {
  const { pay, transfers, advance, shell } = await open(["silent"], crashes);
  expect([await pay(), await pay()]).toEqual([ending, "NotRun: IN_PROGRESS"]);
  advance(LEASE_MS);
  expect([await pay(), await pay()]).toEqual([PAID, PAID]);
  expect(transfers).toHaveLength(1);
  expect(await shell("onceward list -n payouts --state succeeded")).toMatch(/^payout-1 +transfer +SUCCEEDED +LOOKUP/m);
});

it("holds a crashed payout that the bank does not have, until an operator allows a retry", SLOW, async () => {
  const { pay, transfers, advance, shell } = await open(["lost"], true);
  expect(await pay()).toBe("SIGKILL");
  advance(LEASE_MS);
  expect([await pay(), transfers]).toEqual(["NotRun: UNRESOLVED", []]);
  await shell(`onceward resolve ${RECORD} --retry --reason "not at the bank"`);
  expect([await pay(), transfers.length]).toEqual([PAID, 1]);
});

it.each([
  ["--failed", "NotRun: FAILED"],
  ["--succeeded --result-not-kept", "NotRun: RESULT_GONE"],
])("does not report a result after resolve %s", SLOW, async (decision, printed) => {
  const { pay, transfers, advance, shell } = await open(["lost"], true);
  await pay();
  advance(LEASE_MS);
  await shell(`onceward resolve ${RECORD} ${decision} --reason checked`);
  expect([await pay(), transfers]).toEqual([printed, []]);
});

it("pays once although the first responses to Begin and Complete are lost", SLOW, async () => {
  const { pay, transfers, url } = await open();
  const paths: string[] = [];
  const proxy = createServer(async (request, response) => {
    const { url: path = "" } = request;
    const init = { method: "POST", headers: { "Content-Type": "application/json" }, body: await buffer(request) };
    const body = await (await fetch(url + path, init)).text();
    if (paths.includes(path)) response.end(body);
    else response.destroy();
    paths.push(path);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void proxy.close());
  expect(await pay({ via: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` })).toBe(PAID);
  expect([paths.length, transfers.length]).toEqual([4, 1]);
});

it("shows why the sidecar rejected a call", SLOW, async () => {
  const { pay, transfers } = await open();
  expect(await pay({ key: "" })).toMatch(/onceward rejected Begin: .*key: must not be empty/);
  expect(transfers).toEqual([]);
});
