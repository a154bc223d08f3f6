import { afterEach, expect, it, onTestFinished } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { JOURNAL_NAMESPACES_MAX } from "../../src/base/limits.ts";
import { onceward } from "../cli/process.ts";
import { embedded, POLL } from "../copy/lab.ts";
import { killAll, startReadyProcess } from "../support/sidecar.ts";
import { JOURNAL, keysIn, pay } from "./lab.ts";
import { readJournal } from "./read.ts";
import { settingCases } from "./settings.cases.ts";

afterEach(killAll);

settingCases("shards");

it("warns past the limit of namespaces, and lists no journal for a further one", { timeout: 180_000 }, async () => {
  const sidecar = await startReadyProcess({ ONCEWARD_STORE: embedded(), ...JOURNAL });
  const client = openOnceward({ address: sidecar.ready.listen, timeoutMs: POLL.timeout });
  onTestFinished(() => client.close());
  const caller = { call: client.call.bind(client) };
  // `default` is the first.
  const namespaces = Array.from({ length: JOURNAL_NAMESPACES_MAX - 1 }, (_, n) => `n${n}`);
  for (let from = 0; from < namespaces.length; from += 100) {
    const items = namespaces.slice(from, from + 100).map((namespace) => ({ address: { namespace, key: "first" } }));
    await client.call("IdempotencyService/BeginBatch", { items });
  }
  const namespace = namespaces.at(-1) ?? "";
  await pay(caller, "listed", { namespace });
  expect(await keysIn(caller, { namespace })).toEqual(["listed"]);
  expect(sidecar.stdout()).not.toContain("no journal");

  await pay(caller, "unlisted", { namespace: "further" });
  await expect.poll(sidecar.stdout, POLL).toMatch(/"further".*at most 1000 namespaces.*settings file/);
  expect(await readJournal(caller, { namespace: "further" })).toEqual({
    outcomes: [],
    holes: [{ reason: "NOT_STARTED" }],
  });
  const listed = await onceward(["list", "-n", "further", "--state", "succeeded", "--address", sidecar.ready.listen]);
  expect(listed).toMatchObject({ code: 1, stderr: expect.stringContaining("warning: this namespace has no journal") });
});
