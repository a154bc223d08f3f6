/** A sidecar that plays a scenario: it decides nothing, compares what it is asked and answers what is written. */
import * as grpc from "@grpc/grpc-js";
import manifest from "../../../package.json" with { type: "json" };
import { type Bound, differenceOf } from "./match.ts";
import type { Answer, Message, Scenario, Step } from "./scenario.ts";
import { type ErrorStatus, errorStatus, IDEMPOTENCY, LEASES, serviceError, withBytes } from "./service.ts";

/** What becomes of one call: a message, an error, or the end of its connection. */
type Fate = { readonly message: Message } | { readonly error: ErrorStatus } | "lost";

const ERROR_TYPE = "onceward:cause effect failed with ";
const LOST = { code: grpc.status.UNAVAILABLE, details: "the connection ended before the answer" };
/**
 * Renewals come as often as a client's clock says, so they need no step. Nor does giving back what may be lost already.
 */
const UNASKED: Readonly<Record<string, Message>> = {
  renew: { outcome: "RENEWED", lease_ms: "30000" },
  renew_lease: { outcome: "RENEWED", validity_ms: "30000" },
  release_lease: { outcome: "RELEASED" },
  get: { found: false },
  error_type: { outcome: "SAVED", lease_ms: "30000" },
};

/** What has been asked, and what of it was not as the scenario says. */
class Script {
  readonly #left: Step[];
  readonly #bound: Bound = new Map();
  readonly #last = new Map<string, Message>();
  /** What renewals are answered that no step expects, by key: an attempt that was lost stays lost. */
  readonly #renewals = new Map<string | undefined, Message>();
  /** What calls are answered that no step expects, by key: a sidecar that cannot answer goes on so. */
  readonly #outages = new Map<string | undefined, Answer>();
  readonly #dropped: (() => void)[] = [];
  readonly faults: string[] = [];

  constructor({ sidecar }: Scenario) {
    this.#left = [...sidecar];
  }

  /** Steps of different keys may come in any order, those of one key in theirs. */
  answer(rpc: string, request: Message): Promise<Fate> {
    // Unlike a heartbeat, it needs a step: ending a lease too early can run an effect twice.
    if (rpc === "renew" && request.end_lease === true) return this.answer("end_lease", request);
    if (rpc === "checkpoint" && String(request.name).startsWith(ERROR_TYPE)) return this.answer("error_type", request);
    const key = keyOf(request);
    const index = this.#left.findIndex(({ expect }) => {
      const wanted = Object.values(expect)[0];
      const wantedKey = typeof wanted === "object" ? keyOf(wanted) : undefined;
      return (wantedKey?.replace(/^\$.*/, "") || key) === key && (UNASKED[rpc] === undefined || rpc in expect);
    });
    const step = this.#left[index];
    const asked = step?.expect[rpc];
    const unasked = UNASKED[rpc];
    if (unasked !== undefined && asked === undefined) {
      return Promise.resolve({ message: this.#renewals.get(key) ?? unasked });
    }
    const outage = this.#outages.get(key);
    if (step === undefined && outage !== undefined) return this.#fateOf(outage);
    if (step === undefined || asked === undefined) {
      const expected = step === undefined ? "nothing more" : Object.keys(step.expect)[0];
      return Promise.resolve(this.#fault(`${rpc} of ${key} came, where ${expected} was expected`));
    }
    const before = this.#last.get(`${rpc} ${key}`);
    const difference = differenceOf(asked === "same" ? before : asked, request, this.#bound);
    if (difference !== undefined) return Promise.resolve(this.#fault(`${rpc} of ${key}: ${difference}`));
    this.#last.set(`${rpc} ${key}`, request);
    this.#left.splice(index, 1);
    if (rpc.startsWith("renew") && typeof step.answer === "object" && "outcome" in step.answer) {
      this.#renewals.set(key, step.answer);
    }
    const { answer } = step;
    if (typeof answer === "object" && "status" in answer && answer.status === "UNAVAILABLE") {
      this.#outages.set(key, answer);
    }
    return this.#fateOf(answer);
  }

  /** Steps that nobody has asked for. */
  unused(): string[] {
    return this.#left.map(({ expect }) => `${Object.keys(expect)[0]} was expected and never came`);
  }

  #fateOf(answer: Answer): Promise<Fate> {
    if (typeof answer === "object" && "status" in answer && typeof answer.status === "string") {
      return Promise.resolve({ error: errorStatus({ ...answer, status: answer.status }) });
    }
    if (typeof answer === "object" && !("drop" in answer)) {
      // Only a BeginResponse has `sidecar_version`. The encoder ignores it in other messages.
      return Promise.resolve({ message: withBytes({ sidecar_version: manifest.version, ...answer }) as Message });
    }
    const together = typeof answer === "object" ? Number(answer.drop) : 1;
    return new Promise((resolve) => {
      this.#dropped.push(() => resolve("lost"));
      if (this.#dropped.length >= together) for (const drop of this.#dropped.splice(0)) drop();
    });
  }

  #fault(text: string): Fate {
    this.faults.push(text);
    return { error: errorStatus({ status: "INVALID_ARGUMENT" }) };
  }
}

/** Of a call to LeaseService the resource. */
function keyOf({ address, resource }: Message): string | undefined {
  return (address as { readonly key?: string } | undefined)?.key ?? (resource as string | undefined);
}

/** Serves a scenario on a port that the system picks. */
export async function openScriptedSidecar(scenario: Scenario) {
  const script = new Script(scenario);
  const server = new grpc.Server();
  server.addService(IDEMPOTENCY, { ...handlersOf(script, IDEMPOTENCY), Session: sessionOf(script) });
  server.addService(LEASES, handlersOf(script, LEASES));
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  return {
    address: `127.0.0.1:${port}`,
    /** What was not as the scenario says; nothing = the client said what it should, and all of it. */
    faults: () => [...script.faults, ...script.unused()],
    close: () => server.forceShutdown(),
  };
}

/** Answers every call that is no stream. */
function handlersOf(script: Script, service: grpc.ServiceDefinition): grpc.UntypedServiceImplementation {
  const handlers: grpc.UntypedServiceImplementation = {};
  for (const [name, { requestStream, path }] of Object.entries(service)) {
    if (requestStream) continue;
    const rpc = `${memberOf(path.slice(path.lastIndexOf("/") + 1))}${service === LEASES ? "_lease" : ""}`;
    handlers[name] = (call: grpc.ServerUnaryCall<Message, Message>, done: grpc.sendUnaryData<Message>) => {
      void fateOfMessage(script, rpc, call.request).then((fate) => {
        if (fate === "lost") done(LOST);
        else if ("error" in fate) done(serviceError(fate.error));
        else done(null, fate.message);
      });
    };
  }
  return handlers;
}

function sessionOf(script: Script): grpc.UntypedHandleCall {
  return (call: grpc.ServerDuplexStream<Message, Message>) => {
    call.on("data", (request: Message) => {
      const rpc = String(request.call);
      void fateOfMessage(script, rpc, request[rpc] as Message).then((fate) => {
        if (fate === "lost") call.emit("error", LOST);
        else if ("error" in fate) call.write({ correlation_id: request.correlation_id, error: fate.error });
        else call.write({ correlation_id: request.correlation_id, [rpc]: fate.message });
      });
    });
    call.on("end", () => call.end());
    call.on("error", () => {});
  };
}

/** `BeginBatch` → `begin_batch`, as the fields of a Session's messages are called. */
function memberOf(rpc: string): string {
  return rpc.replace(/(?<!^)[A-Z]/g, (letter) => `_${letter}`).toLowerCase();
}

/** A batch is so many calls; where one of them is lost, all are. */
async function fateOfMessage(script: Script, rpc: string, request: Message): Promise<Fate> {
  if (!rpc.endsWith("_batch")) return script.answer(rpc, request);
  const items = request.items as readonly Message[];
  const fates = await Promise.all(items.map((item) => script.answer(rpc.replace("_batch", ""), item)));
  const answered = fates.filter((fate) => fate !== "lost");
  if (answered.length < fates.length) return "lost";
  return { message: { items: answered.map((fate) => ("error" in fate ? fate : { response: fate.message })) } };
}
