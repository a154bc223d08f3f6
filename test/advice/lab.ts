/** An application whose effects are counted, and an operator who pastes the commands that the CLI prints. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import type { OnceAttempt, OnceOptions, Onceward } from "../../clients/typescript/src/index.ts";
import { labels, paste } from "../cli/process.ts";
import { folder } from "../copy/lab.ts";
import { MINUTE } from "../support/commands.ts";
import { lapseAll } from "../support/end-lease.ts";

type Effect = (attempt: OnceAttempt) => unknown;

export function application(client: Onceward, namespace = "default") {
  const once = (operation: string, key: string, effect: Effect, options: OnceOptions = {}) =>
    client.once(operation, key, effect, { namespace, leaseMs: 10 * MINUTE, ...options });
  const app = {
    once,
    /** Each side effect that has happened. */
    effects: [] as string[],
    isDown: true,
    /** Times out without an effect while the target is down. */
    send(name: string): void {
      if (app.isDown) throw new Error("timeout");
      app.effects.push(name);
    },
    inner: (attempt: OnceAttempt, name: string, effect: Effect, options?: OnceOptions) =>
      once(name, attempt.downstreamKeyOf(name), effect, options),
    /** The effect of a paid invoice. */
    async creditAndMail(attempt: OnceAttempt): Promise<void> {
      await app.inner(attempt, "credit", () => app.effects.push("credit"));
      await app.inner(attempt, "mail", () => app.send("mail"));
    },
    /** Leaves event 1 of a stream held. Its lease is short, because ending a lease keeps the stream reserved. */
    async crashIn(address: { operation: string; stream: string; key: string }, mode: "MONOTONIC" | "STRICT_NEXT") {
      const attempt = { ordering: { mode, sequence: 1 }, leaseMs: 100, lapsePolicy: "HOLD" } as const;
      await client.call("IdempotencyService/Begin", { address: { namespace, ...address }, ...attempt });
      await expect
        .poll(() => client.call("SequenceService/Get", { namespace, stream: address.stream }))
        .toMatchObject({ reservation: { leaseMs: "0" } });
      app.isDown = false;
    },
    /** Waits for calls that may fail. Then their leases lapse, and the target recovers. */
    async outage(...calls: readonly Promise<unknown>[]): Promise<void> {
      await Promise.allSettled(calls);
      await lapseAll(client, namespace);
      app.isDown = false;
    },
  };
  return app;
}

export function operatorAt(address: string) {
  const home = folder();
  const save = (name: string, text: string) => writeFileSync(join(home, name), text);
  const type = (line: string) => paste(line, address, home);
  save("result.json", '"done"');
  return {
    save,
    type,
    /** The output for each record, by its operation. */
    async find(words: string): Promise<Record<string, string>> {
      const { stdout } = await type(`onceward find ${words}`);
      return Object.fromEntries(stdout.split("\n\n").map((text) => [labels(text).operation ?? "event", text]));
    },
    /** Runs the command on the line with this label, and returns its warnings. */
    async follow(shown: string | undefined, label: string): Promise<string> {
      const line = labels(shown ?? "")[label];
      assert(line, `there is no line "${label}" in: ${shown}`);
      const { code, stderr } = await type(line);
      assert.equal(code, 0, stderr);
      return stderr;
    },
  };
}
