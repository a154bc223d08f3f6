/** The surroundings of one case: a sidecar on the embedded store with a test clock, and a provider that counts runs. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { status } from "@grpc/grpc-js";
import { openOnceward, SCHEMA } from "../../../clients/typescript/src/index.ts";
import { OncewardError } from "../../../src/base/errors.ts";
import type { IdempotencyStore } from "../../../src/store/port.ts";
import { DAY, HOUR, MINUTE } from "../../support/commands.ts";
import { openEmbedded } from "../../support/embedded-harness.ts";
import { freshFolder, serveStore } from "../../support/sidecar.ts";
import { openRelay } from "../typescript/relay.ts";

export const ADDRESS = { operation: "refund", key: "order-17" } as const;
/** The delay is longer than a call's timeout, so the client gives up immediately. */
const OUTAGE = new OncewardError("STORE_UNAVAILABLE", "the store is down", { retryAfterMs: 5 * MINUTE });

export type Happening = keyof Awaited<ReturnType<typeof openStage>>["happenings"];

export async function openStage() {
  const harness = await openEmbedded();
  let isDown = false;
  const store: IdempotencyStore = new Proxy(harness.store, {
    get(target, name) {
      if (isDown && name === "begin") return () => Promise.reject(OUTAGE);
      if (isDown && name === "beginMany")
        return (calls: unknown[]) => Promise.allSettled(calls.map(() => Promise.reject(OUTAGE)));
      const member = Reflect.get(target, name);
      return typeof member === "function" ? member.bind(target) : member;
    },
  });
  // With this retention, `expire` also removes the record of a running attempt.
  const env = { ONCEWARD_FAIL_OPEN: "true", ONCEWARD_UNFINISHED_RETENTION: "30d" };
  const sidecar = await serveStore(store, { env });
  const relay = await openRelay(sidecar.address);
  const rival = openOnceward({ address: sidecar.address, timeoutMs: MINUTE });
  const runs: Record<string, number> = {};
  const count = (name: string): string => {
    runs[name] = (runs[name] ?? 0) + 1;
    return name;
  };
  const meddle = (rpc: string, fate: ReturnType<typeof relay.fate>) => () => {
    relay.fate = (asked) => (asked.rpc.startsWith(rpc) ? fate : "pass");
  };
  const lapse = () => harness.advance(HOUR);
  const begin = () => rival.begin(ADDRESS, { lapsePolicy: "hold" });
  /** Completes the running attempt with its own token, as another caller's `ask` does. */
  const complete = (kind: "succeeded" | "failed") => async () => {
    for await (const { token } of rival.admin.list({ states: ["inProgress"] })) {
      await rival.complete(ADDRESS, { kind, token, result: { body: '"other"' } });
    }
  };
  const happenings = {
    /** Ends every lease and backoff. */
    lapse,
    /** Expires results, but not their records. */
    twoDays: () => harness.advance(2 * DAY),
    expire: () => harness.advance(400 * DAY),
    /** Moves the clock before each call, which ends the backoff of 1 ms after `ask`. */
    tick() {
      relay.fate = () => {
        void harness.advance(1);
        return "pass";
      };
    },
    begin,
    crash: () => begin().then(lapse),
    async takeOver() {
      await lapse();
      await rival.once(ADDRESS.operation, ADDRESS.key, () => count("rival"), { repeatable: true });
    },
    /** An operator wrongly allows a retry of the held key. */
    async retryHeld() {
      await lapse();
      await rival.admin.resolve(ADDRESS, { resolution: "retry" });
      await lapse();
      await rival.once(ADDRESS.operation, ADDRESS.key, () => count("rival"));
    },
    storeSuccess: complete("succeeded"),
    storeFailure: complete("failed"),
    /** `fail_open` then applies to a repeatable call. */
    outage() {
      isDown = true;
    },
    denyBegin: meddle("Begin", { status: status.PERMISSION_DENIED }),
    denyComplete: meddle("Complete", { status: status.PERMISSION_DENIED }),
    /** After UNAVAILABLE, a client would retry for 30 s before it reports the same outcome. */
    breakComplete: meddle("Complete", { status: status.UNIMPLEMENTED }),
    newOutcome: meddle("Begin", { answer: { outcome: 99 } }),
  };
  const play = async (names: readonly (keyof typeof happenings)[]) => {
    for (const name of names) await happenings[name]();
  };

  let duringEffect: Parameters<typeof play>[0] = [];
  const provider = createServer(async ({ url = "" }, response) => {
    if (count(url.slice(1)) === "effect") await play(duringEffect);
    response.end();
  });
  await once(provider.listen(0, "127.0.0.1"), "listening");
  const folder = freshFolder();
  const database = join(folder.path, "rows.db");
  using connection = new DatabaseSync(database);
  connection.exec(SCHEMA);

  return {
    happenings,
    runs,
    sidecar: relay.address,
    // A TCP server has such an address.
    places: { provider: `http://127.0.0.1:${(provider.address() as AddressInfo).port}/`, database },
    /** Ends the faults of the last call, and sets up the next one. */
    async prepare(before: typeof duringEffect = [], meanwhile: typeof duringEffect = []) {
      isDown = false;
      relay.fate = () => "pass";
      duringEffect = meanwhile;
      await play(before);
    },
    async close() {
      provider.close().closeAllConnections();
      rival.close();
      relay.close();
      await sidecar.stop();
      await harness.close();
      folder.remove();
    },
  };
}
