/** Services and their sidecars are not updated at once: today's clients beside every released sidecar. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ask, type Driver } from "../../clients/conformance/src/play.ts";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { LATEST_RELEASE } from "../contract/releases.ts";
import { ROOT, treeOf } from "../contract/tree.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { execute, GO_MS_MAX, HAS_GO } from "./go/go.ts";
import { build, HAS_JAVA, startDriver } from "./java/java.ts";
import { startDriver as startPythonDriver } from "./python/python.ts";
import { drive } from "./typescript/driver.ts";
import { started } from "./typescript/lab.ts";
import { openRelay } from "./typescript/relay.ts";

const folder = freshFolder();
const closing: (() => unknown)[] = [folder.remove];
afterAll(async () => {
  await killAll();
  for (const close of closing.reverse()) close();
});

/** What the drivers are, by language; those whose tools are not installed are missing. */
const drivers = new Map<string, Driver>();
beforeAll(async () => {
  drivers.set("TypeScript", (address, calls) => drive(openOnceward({ address }), calls));
  const python = await startPythonDriver("aio");
  closing.push(python.stop);
  drivers.set("Python", python.drive);
  if (HAS_GO) {
    const go = join(folder.path, "driver");
    await execute({ folder: "clients/go" }, "go", "build", "-o", go, "./internal/conformance");
    drivers.set("Go", [go]);
  }
  if (HAS_JAVA) {
    await build();
    const java = startDriver("java");
    closing.push(java.stop);
    drivers.set("Java", java.drive);
  }
}, GO_MS_MAX);

const LANGUAGES = ["TypeScript", "Python", ...(HAS_GO ? ["Go"] : []), ...(HAS_JAVA ? ["Java"] : [])];
const DONE = { returns: "receipt", effect_runs: 1 };
const REPLAYED = { returns: "receipt", effect_runs: 0 };

for (const release of [LATEST_RELEASE]) {
  const tree = treeOf(release);

  describe.skipIf(tree === undefined)(`beside ${release.version} out of git's history`, () => {
    let address: string;
    beforeAll(async () => {
      // An effect that takes longer than the lease has to renew it.
      const settings = { ONCEWARD_STORE: `embedded:${folder.path}/${release.version}`, ONCEWARD_LEASE: "2s" };
      const command = [process.execPath, join(tree?.path ?? ROOT, "src/main.ts"), "serve"] as const;
      address = (await startProcess(settings, command)).ready.listen;
    });

    it.each(LANGUAGES)("%s runs an effect once, and every other client replays it", async (language) => {
      const once = { operation: "charge", key: language, repeatable: true };
      const calls = (effect: object, count: number) => JSON.stringify(Array(count).fill({ once: { ...once, effect } }));
      const relay = await openRelay(address);
      closing.push(relay.close);
      relay.fate = ({ rpc }) => (relay.asked.filter((asked) => asked.rpc === rpc).length === 1 ? "lose" : "pass");
      const charged = await ask(
        drivers.get(language)!,
        relay.address,
        calls({ takes_ms: 2500, returns: "receipt" }, 2),
      );
      expect(JSON.parse(charged)).toEqual(expect.arrayContaining([DONE, REPLAYED]));
      expect(relay.asked.filter(({ rpc }) => rpc.startsWith("Complete")).length).toBeGreaterThan(1);
      for (const driver of drivers.values()) {
        const replayed = await ask(driver, address, calls({ returns: "a second charge" }, 1));
        expect(JSON.parse(replayed)).toEqual([REPLAYED]);
      }
    });

    it.each(LANGUAGES)("%s enforces the retry window, although the sidecar may ignore it", async (language) => {
      const at = { operation: "charge", key: `late-${language}` };
      const call = async (retry_window_ms: number, effect: object) => {
        const calls = JSON.stringify([{ once: { ...at, repeatable: true, retry_window_ms, effect } }]);
        return JSON.parse(await ask(drivers.get(language)!, address, calls))[0];
      };
      const timeout = { takes_ms: 20, fails: "the provider timed out" };
      for (const _ of [1, 2]) expect(await call(3_600_000, timeout)).toMatchObject({ error: "effect", effect_runs: 1 });
      expect(await call(10, { returns: "a second charge" })).toMatchObject({
        outcome: "UNRESOLVED",
        message: expect.stringMatching(/the retry window of (10 ?ms|0.01 s) has passed/),
        effect_runs: 0,
      });
      const client = openOnceward({ address });
      closing.push(client.close);
      expect(await client.get(at)).toMatchObject({ record: { state: "deadLettered", attempts: 2 } });
    });

    it.each(LANGUAGES)("%s runs an inner call once, although the sidecar may ignore its parent", async (language) => {
      const group = { operation: `outer-${language}`, within: "attempt", calls: [{ name: "mail" }, { name: "mail" }] };
      const results = await ask(drivers.get(language)!, address, JSON.stringify([{ group }]));
      expect(JSON.parse(results)).toMatchObject([{ effect_runs: 1 }]);
    });

    it("TypeScript dead-letters a resumed attempt only if it started after the window", async () => {
      const client = openOnceward({ address });
      closing.push(client.close);
      const resume = async (key: string, isLate: boolean) => {
        const first = await started(client, { key });
        await client.complete({ key }, { kind: "retryable", token: first.token, retryAfterMs: 1 });
        await sleep(5);
        const begun = await client.begin({ key }, { attemptId: "own", leaseMs: 60_000 });
        const { record, attempt } = begun as Extract<typeof begun, { kind: "started" }>;
        const age = record!.updatedAt! - record!.createdAt!;
        await sleep(20);
        await client.renew({ key }, { token: attempt.token });
        return (await client.begin({ key }, { attemptId: "own", retryWindowMs: isLate ? age - 1 : age + 5 })).kind;
      };
      expect([await resume("renewed", false), await resume("late", true)]).toEqual(["started", "unresolved"]);
    });

    it.skipIf(!HAS_GO)("Go holds a lease for longer than it lasts without renewals", async () => {
      const lease = { resource: "report", ttl_ms: 4000, wait_ms: 0, effect: { takes_ms: 6000, returns: "receipt" } };
      const told = JSON.parse(await ask(drivers.get("Go")!, address, JSON.stringify([{ lease }, { lease }])));
      const refused = expect.objectContaining({ error: "not_run", outcome: "IN_PROGRESS" });
      expect(told).toEqual(expect.arrayContaining([DONE, refused]));
    });
  });
}
