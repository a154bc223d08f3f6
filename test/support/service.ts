/** The service of one process without a wire, over a store of the test's; calls with defaults to override by name. */

import type { BeginRequest } from "../../src/api/gen/onceward/v1/BeginRequest.ts";
import type { CompleteRequest } from "../../src/api/gen/onceward/v1/CompleteRequest.ts";
import { compose } from "../../src/app/compose.ts";
import { uniqueId } from "../../src/base/random.ts";
import { type Environment, loadSettings } from "../../src/config/load.ts";
import type { Policies } from "../../src/config/settings.ts";
import { ANYONE } from "../../src/service/access/identity.ts";
import type { Caller } from "../../src/service/caller.ts";
import type { IdempotencyStore, LeaseStore } from "../../src/store/port.ts";
import { RecordLeases } from "../../src/store/record-leases.ts";
import { type Logger, silentLogger } from "../../src/telemetry/logger.ts";
import { address } from "./commands.ts";
import { protos } from "./protos.ts";

interface Given {
  /** Settings, as variables. */
  readonly env?: Environment;
  /** What single namespaces say otherwise. */
  readonly namespaces?: Readonly<Record<string, Partial<Policies>>>;
  readonly logger?: Logger;
  /** Where leases are kept; in the store itself where a test does not say. */
  readonly leases?: LeaseStore;
}

/** What the RPCs need, chance held in the middle; `stopping` is aborted by the test. */
export function serviceOver(store: IdempotencyStore, given: Given = {}) {
  const { env = {}, namespaces = {}, logger = silentLogger, leases = new RecordLeases(store) } = given;
  const stopping = new AbortController();
  const settings = { ...loadSettings(env).settings, namespaces: new Map(Object.entries(namespaces)) };
  const deps = compose(settings, { store, leases, logger, stopping: stopping.signal });
  return { ...deps, random: () => 0.5, stop: () => stopping.abort() };
}

/** A caller without a deadline who stays, unless the test says otherwise. */
export function caller({ timeLeft = Number.POSITIVE_INFINITY, signal = new AbortController().signal } = {}): Caller {
  return { identity: ANYONE, timeLeft: () => timeLeft, signal: () => signal, traceparent: "", tracestate: () => "" };
}

type Services = ReturnType<typeof protos>["onceward"]["v1"];
type ServiceName = "AdminService" | "IdempotencyService" | "LeaseService";
type Methods<Service extends ServiceName> = Services[Service]["service"];
type Sent<Method> = Method extends { requestSerialize: (value: infer Message) => Buffer } ? Message : never;
type Received<Method> = Method extends { requestDeserialize: (bytes: Buffer) => infer Message } ? Message : never;

/** A request as it comes from the wire: what a test does not set is there with its default. */
export function received<Service extends ServiceName, Name extends keyof Methods<Service>>(
  service: Service,
  name: Name,
  message: Sent<Methods<Service>[Name]>,
): Received<Methods<Service>[Name]> {
  const method = protos().onceward.v1[service].service[name as never] as {
    requestSerialize(value: unknown): Buffer;
    requestDeserialize(bytes: Buffer): Received<Methods<Service>[Name]>;
  };
  return method.requestDeserialize(method.requestSerialize(message));
}

/** A Begin of a fresh attempt, without fingerprint. */
export function beginCall(parts: BeginRequest = {}) {
  return received("IdempotencyService", "Begin", {
    address: address(),
    attemptId: uniqueId(),
    owner: "worker-1",
    ...parts,
  });
}

/** A successful completion with a small result. */
export function completeCall(token: bigint | string | number, parts: CompleteRequest = {}) {
  return received("IdempotencyService", "Complete", {
    address: address(),
    kind: "SUCCEEDED",
    result: { body: Buffer.from("done") },
    ...parts,
    fencingToken: String(token),
  });
}
