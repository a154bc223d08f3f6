/** Each test does by hand what a sidecar did before it crashed, and then starts a dispatcher on what is left. */
import { expect, it, type TestContext } from "vitest";
import { OncewardError } from "../../../src/base/errors.ts";
import { durationMs } from "../../../src/base/units.ts";
import { sleep } from "../../../src/base/wait.ts";
import { beginCommand, completeCommand, HOUR } from "../../support/commands.ts";
import { callsOf, event, eventually, onBothStores, openLab, QUICK, resolve } from "./lab.ts";

onBothStores("a delivery", (store) => {
  async function claimed(context: TestContext) {
    const lab = await openLab(context, store(), { isPaused: true });
    await lab.accept(event("a"));
    const { claims } = await (await lab.inbox()).step(lab.queue(), { results: [], count: 1 });
    expect(claims).toHaveLength(1);
    const begin = async (leaseMs: number) => {
      const command = beginCommand({ fingerprints: [], leaseMs: durationMs(leaseMs) });
      const outcome = await lab.deps.store.begin(lab.address("a"), command);
      if (outcome.kind !== "started") throw new Error(outcome.kind);
      return outcome.record.token;
    };
    return { lab, begin };
  }

  it("survives a crash before the 200, and the sender's retry is a duplicate", async (context) => {
    const lab = await openLab(context, store(), { isPaused: true });
    await lab.accept(event("a"));
    await lab.restart({});
    await lab.settled();
    expect((await lab.post(event("a"))).headers.get("idempotent-replayed")).toBe("true");
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@1"]);
  });

  it("becomes due again after a crash that follows its claim", async (context) => {
    const { lab } = await claimed(context);
    await lab.dispatch();
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@1"]);
  });

  it("is taken over after a crash that follows Begin", async (context) => {
    const { lab, begin } = await claimed(context);
    await begin(11_000);
    await lab.dispatch();
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@2"]);
  });

  it.for([1, 2])("is marked as a repeat when redriven after %i attempts that crashed", async (max, context) => {
    const lab = await openLab(context, store(), { isPaused: true, targets: { upstream: { max_attempts: max } } });
    const complete = lab.deps.store.complete.bind(lab.deps.store);
    // As after a crash, the response is never recorded and the lease ends.
    lab.deps.store.complete = async (at, { token, retention }) => {
      const lease = { leaseMs: durationMs(0), leaseTotalMs: durationMs(HOUR), endLease: true };
      await lab.deps.store.renew(at, { token, retention, ...lease });
      return { kind: "not_found" };
    };
    await lab.accept(event("a"));
    await lab.dispatch();
    await lab.settled({ dead: 1 });
    expect(await lab.deps.store.get(lab.address("a"))).toMatchObject({ record: { attempts: max, lastError: "" } });
    lab.deps.store.complete = complete;
    lab.upstream.received.length = 0;
    await resolve(lab, lab.address("a"), "retry");
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@2"]);
  });

  it("is not marked as a repeat after failed connections, even with one attempt", async (context) => {
    const lab = await openLab(context, store(), { targets: { upstream: { ...QUICK, max_attempts: 1 } } });
    const { server, address } = lab.upstream;
    server.close();
    await lab.accept(event("a"));
    await eventually(() => expect(lab.metrics().deliveries.unreachable).toBeGreaterThan(1));
    server.listen(Number(address.split(":")[1]), "127.0.0.1");
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@1"]);
  });

  it("is not repeated after a crash that follows Complete", async (context) => {
    const { lab, begin } = await claimed(context);
    await lab.deps.store.complete(lab.address("a"), completeCommand(await begin(HOUR)));
    await lab.dispatch();
    await lab.settled();
    expect(lab.upstream.received).toEqual([]);
  });

  it("keeps its backoff after a crash that follows a failed attempt", async (context) => {
    const { lab, begin } = await claimed(context);
    const failed = { kind: "retryable", retryAfterMs: HOUR } as const;
    await lab.deps.store.complete(lab.address("a"), completeCommand(await begin(HOUR), failed));
    const steps = callsOf(await lab.inbox(), "step");
    await lab.dispatch();
    const results = () => steps.flatMap(([, request]) => request.results);
    await eventually(() => expect(results()).toMatchObject([{ kind: "later", delayMs: expect.closeTo(HOUR, -6) }]));
    expect(lab.upstream.received).toEqual([]);
  });

  it("never runs without a record, even with fail_open", async (context) => {
    const lab = await openLab(context, store(), { file: { fail_open: true } });
    const begin = lab.deps.store.begin.bind(lab.deps.store);
    lab.deps.store.begin = () => Promise.reject(new OncewardError("STORE_UNAVAILABLE", "the record's shard is down"));
    const begins = callsOf(lab.deps.store, "begin");
    await lab.accept(event("a"));
    await eventually(() => expect(begins.length).toBeGreaterThan(2));
    expect(lab.upstream.received).toEqual([]);
    lab.deps.store.begin = begin;
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@1"]);
  });

  it("is sent only once if it outlasts its claim and its first lease", async (context) => {
    const lab = await openLab(context, store());
    lab.upstream.respond = () => sleep(11_000).then(() => 200);
    await lab.accept(event("a"));
    await lab.settled();
    expect(lab.upstream.attempts()).toEqual(["a@1"]);
  });
});
