import * as grpc from "@grpc/grpc-js";
import { runEvery } from "../../base/wait.ts";
import type { Settings } from "../../config/settings.ts";
import { canServe } from "../../service/readiness.ts";
import type { IdempotencyStore, LeaseStore } from "../../store/port.ts";
import { methodsOf } from "./methods.ts";

/** How often the stores are checked for callers of Watch, ms. A check only reads memory. */
const CHECK_MS = 100;

interface HealthSources {
  readonly settings: Pick<Settings, "fail_open">;
  readonly store: IdempotencyStore;
  readonly leases: LeaseStore;
  /** Aborted when the sidecar stops. Watchers then get a last status, and their streams end. */
  readonly stopping: AbortSignal;
}

/** Each service, with a function that returns whether it is serving. The empty name means the whole sidecar. */
const SERVICES: ReadonlyMap<string, (sources: HealthSources) => boolean> = new Map([
  ["", ({ store, settings }) => canServe(store.status(), settings)],
  ["onceward.v1.IdempotencyService", ({ store, settings }) => canServe(store.status(), settings)],
  ["onceward.v1.SequenceService", ({ store }) => store.status().serving],
  ["onceward.v1.LeaseService", ({ leases }) => leases.status().serving],
  ["onceward.v1.InboxService", ({ store }) => store.status().serving],
  ["onceward.v1.AdminService", ({ store }) => store.status().serving],
]);

type Status = "SERVING" | "NOT_SERVING" | "SERVICE_UNKNOWN";
interface Request {
  readonly service: string;
}
interface Response {
  readonly status: Status;
}
interface List {
  readonly statuses: readonly { readonly key: string; readonly value: Response }[];
}
type Watch = grpc.ServerWritableStream<Request, Response>;

export interface Health {
  /** Reports NOT_SERVING from now on, whatever the stores' status. It is safe to call twice. */
  stop(): void;
}

/** Serves `grpc.health.v1.Health` from the status of the stores. */
export function serveHealth(server: grpc.Server, sources: HealthSources): Health {
  const { stopping } = sources;
  /** The status that each watcher got last. */
  const watches = new Map<Watch, Status>();
  let stopped = false;
  const statusOf = (service: string): Status => {
    const serves = SERVICES.get(service);
    if (serves === undefined) return "SERVICE_UNKNOWN";
    return !stopped && !stopping.aborted && serves(sources) ? "SERVING" : "NOT_SERVING";
  };
  const sendStatus = (watch: Watch) => {
    const status = statusOf(watch.request.service);
    // While a watcher is not reading, nothing is written. A later check sends it the status of that time.
    if (status === watches.get(watch) || watch.writableNeedDrain) return;
    watches.set(watch, status);
    watch.write({ status });
  };
  const updateWatchers = () => {
    for (const watch of watches.keys()) sendStatus(watch);
  };
  const handlers = {
    Check({ request }: { readonly request: Request }, callback: grpc.sendUnaryData<Response>) {
      const status = statusOf(request.service);
      if (status !== "SERVICE_UNKNOWN") callback(null, { status });
      else callback({ code: grpc.status.NOT_FOUND, details: "there is no service of that name" });
    },
    List(_call: unknown, callback: grpc.sendUnaryData<List>) {
      callback(null, { statuses: [...SERVICES.keys()].map((key) => ({ key, value: { status: statusOf(key) } })) });
    },
    Watch(watch: Watch) {
      watch.on("cancelled", () => watches.delete(watch));
      sendStatus(watch);
      if (stopping.aborted) watch.end();
    },
  };
  server.addService(methodsOf("grpc.health.v1.Health", Object.keys(handlers)), handlers);
  const stopChecks = runEvery(CHECK_MS, updateWatchers);
  const end = () => {
    updateWatchers();
    for (const watch of watches.keys()) watch.end();
  };
  stopping.addEventListener("abort", end, { once: true });
  return {
    stop() {
      stopChecks();
      stopped = true;
      updateWatchers();
    },
  };
}
