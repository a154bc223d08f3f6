/** The driver by which clients/conformance plays its scenarios: reads calls, makes them all at once, prints results. */
import { text } from "node:stream/consumers";
import { Consumer } from "../../../clients/typescript/src/consumer.ts";
import { type Fate, type Onceward, openOnceward } from "../../../clients/typescript/src/index.ts";
import { type AskedEffect, outcomeOf, perform } from "./driver-effects.ts";
import { type AskedGroup, callGroup } from "./driver-group.ts";
import type { AskedGrpc } from "./driver-grpc.ts";
import type { AskedHttp } from "./driver-http.ts";

interface AskedOnce {
  readonly operation?: string;
  readonly key: string;
  readonly fingerprint?: unknown;
  readonly repeatable?: boolean;
  readonly retry_window_ms?: bigint;
  readonly tombstone_ms?: bigint;
  readonly exact_version?: bigint;
  readonly wait_ms?: bigint;
  readonly leaves?: boolean;
  readonly effect: AskedEffect;
  /** What the target says when it is asked whether the effect has happened. */
  readonly target?: { readonly happened?: boolean; readonly returns?: string; readonly fails?: string };
}

interface AskedMessage extends Pick<AskedOnce, "operation" | "key" | "effect" | "repeatable"> {
  readonly retry_for_ms?: bigint;
  readonly stream?: string;
  readonly sequence?: bigint;
}

interface AskedWorkflow {
  readonly name: string;
  readonly key: string;
  readonly repeatable?: boolean;
  readonly steps: readonly { readonly name: string; readonly effect: AskedEffect }[];
}

async function callOnce(client: Onceward, asked: AskedOnce): Promise<object> {
  const caller = new AbortController();
  const course = { runs: 0, begins: () => asked.leaves && caller.abort() };
  const { operation = "", key, fingerprint, repeatable, wait_ms: waitMs, effect, target } = asked;
  const wait = waitMs === undefined ? {} : { waitMs: Number(waitMs) };
  const ask = (): Fate<string | undefined> => {
    if (target?.fails !== undefined) throw new Error(target.fails);
    return target?.happened ? { happened: true, result: target.returns } : { happened: false };
  };
  const asking = target === undefined ? {} : { ask };
  const { retry_window_ms: windowMs, exact_version: sequence } = asked;
  const order = sequence === undefined ? {} : { stream: "versions", ordering: { mode: "exact", sequence } as const };
  const options = {
    fingerprint,
    repeatable,
    retryWindowMs: windowMs === undefined ? undefined : Number(windowMs),
    tombstoneRetentionMs: asked.tombstone_ms === undefined ? undefined : Number(asked.tombstone_ms),
    signal: caller.signal,
    ...wait,
    ...asking,
    ...order,
  };
  const result = await outcomeOf(client.once(operation, key, (attempt) => perform(effect, attempt, course), options));
  return { ...result, effect_runs: course.runs };
}

async function callHandle(client: Onceward, asked: AskedMessage): Promise<object> {
  const course = { runs: 0 };
  const { operation = "", key, stream, sequence = 0n, effect, repeatable } = asked;
  const order = stream === undefined ? {} : { stream, ordering: { mode: "strictNext", sequence } as const };
  const options = { ...order, repeatable, retryForMs: Number(asked.retry_for_ms ?? 0) };
  const verdict = await client.handle(operation, key, (attempt) => perform(effect, attempt, course), options);
  const { action, delayMs } = { delayMs: 0, ...verdict };
  const outcome = verdict.outcome.replace(/[A-Z]/g, "_$&").toUpperCase();
  return { action, outcome, delay_ms: delayMs, effect_runs: course.runs };
}

async function callConsume(onceward: Onceward, { key, effect }: AskedMessage): Promise<object> {
  const course = { runs: 0 };
  const consumer = new Consumer<string>({
    onceward,
    apply: (_, attempt) => perform(effect, attempt, course),
    options: {},
    queueName: "queue",
    warn() {},
  });
  const delivery = { message: "", body: "", key, released: { key, body: "" }, origin: "", header: () => undefined };
  const { signal } = new AbortController();
  const { action } = await consumer.decide(delivery, { signal, stopping: signal, idle: (pausing) => pausing });
  return { action, effect_runs: course.runs };
}

async function callWorkflow(client: Onceward, { name, key, repeatable, steps }: AskedWorkflow): Promise<object> {
  const course = { runs: 0 };
  const flow = client.workflow(name, key, { repeatable });
  const all = async () => {
    const returned: unknown[] = [];
    for (const step of steps) {
      returned.push(await flow.step(step.name, (attempt) => perform(step.effect, attempt, course)));
    }
    return returned;
  };
  return { ...(await outcomeOf(all())), effect_runs: course.runs };
}

interface AskedLease extends Pick<AskedOnce, "effect" | "wait_ms"> {
  readonly resource: string;
  readonly ttl_ms: bigint;
  readonly closes?: boolean;
}

async function callLease(client: Onceward, { resource, effect, closes, ...asked }: AskedLease): Promise<object> {
  const options = { ttlMs: Number(asked.ttl_ms), waitMs: Number(asked.wait_ms ?? 0) };
  const outcome = await client.leases.acquire({ resource }, options);
  if (outcome.kind === "busy")
    return { error: "not_run", outcome: "IN_PROGRESS", retry_after_ms: outcome.retryAfterMs };
  if (outcome.kind !== "acquired") return { error: "not_run", outcome: "UNKNOWN" };
  await using lease = outcome.lease;
  if (closes) client.close();
  if (effect.waits_until_lost) await new Promise((resolve) => lease.signal.addEventListener("abort", resolve));
  return { ...(lease.signal.aborted ? { error: "lease_lost" } : { returns: effect.returns }), effect_runs: 1 };
}

/** Has one of its members. */
interface Call {
  readonly once?: AskedOnce;
  readonly ask?: AskedOnce;
  readonly handle?: AskedMessage;
  readonly consume?: AskedMessage;
  readonly workflow?: AskedWorkflow;
  readonly group?: AskedGroup;
  readonly lease?: AskedLease;
  readonly http?: AskedHttp;
  readonly grpc?: AskedGrpc;
}

async function make(client: Onceward, call: Call): Promise<object> {
  const once = call.once ?? call.ask;
  if (once !== undefined) return callOnce(client, once);
  if (call.handle !== undefined) return callHandle(client, call.handle);
  if (call.consume !== undefined) return callConsume(client, call.consume);
  if (call.workflow !== undefined) return callWorkflow(client, call.workflow);
  if (call.group !== undefined) return callGroup(client, call.group);
  if (call.lease !== undefined) return callLease(client, call.lease);
  // Loaded only when needed, so that the driver starts faster as a process.
  if (call.http !== undefined) return (await import("./driver-http.ts")).callHttp(client, call.http);
  if (call.grpc !== undefined) return (await import("./driver-grpc.ts")).callGrpc(client, call.grpc);
  throw new Error(`no call that is known: ${Object.keys(call)}`);
}

/** Integers come whole; TypeScript's own library does not know yet that `JSON.parse` tells how they were written. */
const whole = (_: string, value: unknown, { source = "" }: { readonly source?: string } = {}) =>
  typeof value === "number" && /^-?\d+$/.test(source) ? BigInt(source) : value;

/** Makes the calls concurrently, and closes the client. Both texts are JSON. */
export async function drive(client: Onceward, json: string): Promise<string> {
  const calls: readonly Call[] = JSON.parse(json, whole);
  const results = await Promise.all(calls.map((call) => make(client, call)));
  client.close();
  return JSON.stringify(results);
}

if (import.meta.main) process.stdout.write(await drive(openOnceward(), await text(process.stdin)));
