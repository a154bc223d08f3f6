/** Runs ../failure-paths.txt with the test client, and with a sidecar to show that its expectations are right. */
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { afterAll, describe, expect, it, onTestFinished } from "vitest";
import { type OnceAttempt, type Onceward, openOnceward, Retryable } from "../../../clients/typescript/src/index.ts";
import * as testing from "../../../clients/typescript/src/testing.ts";
import { page } from "../../docs/followed.ts";
import { reservePort } from "../../support/ports.ts";
import { freshFolder, killAll, startProcess } from "../../support/sidecar.ts";
import { openWire } from "../../support/wire.ts";

const HOUR = 3_600_000;
const OPTIONS: Readonly<Record<string, object>> = {
  repeatable: { repeatable: true },
  window: { retryWindowMs: 23 * HOUR },
  retention: { retentionMs: 90 * 24 * HOUR },
  brief: { retentionMs: 48 * HOUR },
  tombstone: { tombstoneRetentionMs: 20 * 24 * HOUR },
  twice: { maxAttempts: 2 },
  ask: { ask: () => ({ happened: true, result: "found" }) },
};
const SCENARIOS = page("test/clients/failure-paths.txt")
  .trim()
  .split("\n\n")
  .slice(1)
  .map((text) => text.split("\n"));

interface Side {
  client(): Promise<Onceward>;
  readonly enqueue: Onceward["enqueue"];
  advance(ms: number): unknown;
  crash(operation?: string): testing.Crash;
  runEffect(operation: string, effect: () => Promise<string>): Promise<string>;
}

function inMemory(): Side {
  testing.resetOnceward();
  const client = testing.openOnceward();
  return {
    client: async () => client,
    enqueue: client.enqueue,
    advance: testing.advanceTime,
    crash: testing.crashAfterEffect,
    runEffect: (_, effect) => effect(),
  };
}

const wire = await openWire();
const folder = freshFolder();
const topics = [{ name: "orders", namespace: "default", targets: ["shop"], order: "next" }];
const targets = { shop: { url: `http://127.0.0.1:${await reservePort()}/`, sign: "none" } };
const settings = { ONCEWARD_CONFIG: `${folder.path}/settings.yaml`, ONCEWARD_STORE: `embedded:${folder.path}/store` };
writeFileSync(settings.ONCEWARD_CONFIG, JSON.stringify({ topics, targets }));
const inbox = openOnceward({ address: (await startProcess(settings)).ready.listen, timeoutMs: 60_000 });
afterAll(async () => {
  inbox.close();
  await Promise.all([wire.stop(), killAll()]);
  await wire.close();
  folder.remove();
});

/** A crash closes the client after the effect. The next call has a new client, and comes after the lease. */
function withSidecar(): Side {
  const open = () => openOnceward({ address: wire.address, timeoutMs: 60_000 });
  let client: Onceward | undefined = open();
  let planned: { operation: string | undefined; happened: boolean } | undefined;
  onTestFinished(() => client?.close());
  return {
    async client() {
      if (client === undefined) await wire.advance(30_000);
      client ??= open();
      return client;
    },
    enqueue: inbox.enqueue,
    advance: (ms) => wire.advance(ms),
    crash(operation) {
      planned = { operation, happened: false };
      return planned;
    },
    async runEffect(operation, effect) {
      const crash = planned;
      if (crash === undefined || (crash.operation ?? operation) !== operation) return effect();
      planned = undefined;
      const result = await effect();
      client?.close();
      client = undefined;
      crash.happened = true;
      return result;
    },
  };
}

function outcomeOf(error: { outcome?: string; reason?: string }): string {
  return error.outcome?.replace(/[A-Z]/g, "_$&").toUpperCase() ?? error.reason ?? "thrown";
}

function commandsOf(side: Side): Record<string, (words: string[], client: Onceward) => unknown> {
  const key = randomUUID();
  const charges = new Set<string>();
  let crash: testing.Crash | undefined;
  const charge = (flags: string[]) => (attempt: OnceAttempt) =>
    side.runEffect("charge", async () => {
      if (flags.includes("backoff")) throw new Retryable("busy", { retryAfterMs: 60_000 });
      charges.add(flags.includes("keyed") ? attempt.downstreamKeyOf("charge") : randomUUID());
      if (flags.includes("checkpoint")) await attempt.checkpoint("sent");
      if (flags.includes("throws")) throw new Error("timeout");
      return attempt.reached?.name ?? "paid";
    });
  const optionsOf = (flags: string[]) => Object.assign({ waitMs: 0 }, ...flags.map((flag) => OPTIONS[flag]));
  const once = (flags: string[], client: Onceward): Promise<string> =>
    client.once("charge", key, charge(flags), optionsOf(flags)).catch(outcomeOf);
  return {
    once,
    nested: (flags, client) =>
      client
        .once("pay", key, () => side.runEffect("pay", () => once(flags, client)), { repeatable: true })
        .catch(outcomeOf),
    inner(_, client) {
      const pay = (attempt: OnceAttempt) =>
        side.runEffect("pay", () => client.once("charge", attempt.downstreamKeyOf("charge"), charge([])));
      return client.once("pay", key, pay, { repeatable: true, retryWindowMs: 0 }).catch(outcomeOf);
    },
    step: (flags, client) =>
      client.workflow("checkout", key, optionsOf(flags)).step("charge", charge(flags)).catch(outcomeOf),
    handle: async (flags, client) => (await client.handle("charge", key, charge(flags), { retryForMs: HOUR })).action,
    charges: () => charges.size,
    crash([operation]) {
      crash = side.crash(operation);
    },
    crashed: () => crash?.happened,
    advance: ([seconds]) => side.advance(Number(seconds) * 1000),
    enqueue: ([id = "", body, stream]) =>
      side.enqueue("orders", id, body, stream ? { stream, sequence: 1 } : {}).then(({ kind }) => kind, outcomeOf),
    events: () =>
      testing.enqueued().map((event) => Object.values({ ...event, sequence: event.sequence ?? 0 }).join("|")),
  };
}

describe.each([
  ["the test client", inMemory],
  ["a sidecar", withSidecar],
])("%s", (_, open) => {
  it.each(SCENARIOS)("%s", async (_title, ...steps) => {
    const side = open();
    const commands = commandsOf(side);
    for (const step of steps.filter((one) => open === inMemory || !one.startsWith("events"))) {
      const [call = "", expected = ""] = step.split(" -> ");
      const [name = "", ...words] = call.split(" ");
      expect(commands).toHaveProperty(name);
      expect(String((await commands[name]?.(words, await side.client())) ?? ""), step).toBe(expected);
    }
  });
});
