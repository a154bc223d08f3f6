import * as grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { protoPath } from "grpc-health-check";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { IdempotencyStore, StoreStatus } from "../../../src/store/port.ts";
import { RecordLeases } from "../../../src/store/record-leases.ts";
import { eventually } from "../../support/eventually.ts";
import { openReference } from "../../support/reference-store.ts";
import { type Served, serveStore } from "../../support/sidecar.ts";

const SERVICES = ["", "onceward.v1.IdempotencyService", "onceward.v1.LeaseService", "onceward.v1.AdminService"];
const UNKNOWN_SERVICES = ["onceward.v1.NoService", "constructor"];
const LONG_WAIT = { timeout: 20_000 };
/** A drain timeout longer than any test, in ms. */
const ENDLESS_DRAIN_MS = 600_000;

type Status = { readonly status: string };
interface HealthClient extends grpc.Client {
  check(request: { service: string }, done: grpc.requestCallback<Status>): grpc.ClientUnaryCall;
  watch(request: { service: string }): grpc.ClientReadableStream<Status>;
  list(request: object, done: grpc.requestCallback<{ statuses: Record<string, Status> }>): grpc.ClientUnaryCall;
}

// A client built from the standard health proto, like any third-party client. proto-loader's result is untyped.
const standard = grpc.loadPackageDefinition(loadSync(protoPath, { enums: String })) as unknown as {
  grpc: { health: { v1: { Health: new (address: string, credentials: grpc.ChannelCredentials) => HealthClient } } };
};

let served: Served;
let client: HealthClient;
let serving: boolean;
beforeEach(async () => {
  serving = true;
  served = await serveStore(withStatus((await openReference()).store));
  client = new standard.grpc.health.v1.Health(served.address, grpc.credentials.createInsecure());
});
afterEach(async () => {
  client.close();
  await served.stop();
});

/** Wraps the store so that the variable `serving` controls its status. */
function withStatus(store: IdempotencyStore): IdempotencyStore {
  return new Proxy(store, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name, target);
      if (name === "status") return (): StoreStatus => ({ ...target.status(), serving });
      return typeof member === "function" ? member.bind(target) : member;
    },
  });
}

function check(service: string, by = client): Promise<string> {
  return new Promise((resolve) => {
    by.check({ service }, (error, answer) => resolve(error ? grpc.status[error.code] : (answer?.status ?? "")));
  });
}

/** Opens a Watch and collects the statuses that it reports. */
function watch(service: string) {
  const told: string[] = [];
  const stream = client.watch({ service });
  stream.on("data", ({ status }: Status) => told.push(status));
  stream.on("error", () => {});
  const ended = new Promise((resolve) => {
    stream.on("status", ({ code }: grpc.StatusObject) => resolve(grpc.status[code]));
  });
  return { told, ended, cancel: () => stream.cancel() };
}

describe("the health service", () => {
  it("reports SERVING for the process and each service while the store is available", async () => {
    expect(await Promise.all(SERVICES.map((name) => check(name)))).toEqual(SERVICES.map(() => "SERVING"));
  });

  it("reports NOT_FOUND or SERVICE_UNKNOWN for an unknown service", async () => {
    expect(await Promise.all(UNKNOWN_SERVICES.map((name) => check(name)))).toEqual(
      UNKNOWN_SERVICES.map(() => "NOT_FOUND"),
    );
    const { told, cancel } = watch("onceward.v1.NoService");
    await eventually(() => told.length === 1, LONG_WAIT);
    expect(told).toEqual(["SERVICE_UNKNOWN"]);
    cancel();
  });

  it("lists all services with their state", async () => {
    const { statuses } = await new Promise<{ statuses: Record<string, Status> }>((resolve, reject) => {
      client.list({}, (error, answer) => (answer === undefined ? reject(error) : resolve(answer)));
    });
    for (const name of SERVICES) expect(statuses[name]).toEqual({ status: "SERVING" });
    expect(Object.keys(statuses)).toHaveLength(6);
  });

  it("does not echo an oversized service name, which would break the shared connection", async () => {
    const answers = await Promise.all([check("🎉".repeat(250_000)), check("")]);
    expect(answers).toEqual(["NOT_FOUND", "SERVING"]);
  });

  it("reports NOT_SERVING while the store is down, and SERVING after it recovers", async () => {
    serving = false;
    await eventually(async () => (await check("")) === "NOT_SERVING", LONG_WAIT);
    expect(await Promise.all(SERVICES.map((name) => check(name)))).toEqual(SERVICES.map(() => "NOT_SERVING"));
    serving = true;
    await eventually(async () => (await check("")) === "SERVING", LONG_WAIT);
  });

  it("reports SERVING for the process and IdempotencyService if the store is down in fail-open mode", async () => {
    serving = false;
    const open = await serveStore(withStatus((await openReference()).store), { env: { ONCEWARD_FAIL_OPEN: "true" } });
    const health = new standard.grpc.health.v1.Health(open.address, grpc.credentials.createInsecure());
    expect(await Promise.all(SERVICES.map((name) => check(name, health)))).toEqual([
      ...["SERVING", "SERVING", "NOT_SERVING", "NOT_SERVING"],
    ]);
    health.close();
    await open.stop();
  });

  it("reports only LeaseService as NOT_SERVING when the lease store is down", async () => {
    const { store } = await openReference();
    const leases = new RecordLeases(store);
    leases.status = () => ({ ...RecordLeases.prototype.status.call(leases), serving: false });
    const other = await serveStore(store, { leases });
    const health = new standard.grpc.health.v1.Health(other.address, grpc.credentials.createInsecure());
    expect(await Promise.all(SERVICES.map((name) => check(name, health)))).toEqual([
      ...["SERVING", "SERVING", "NOT_SERVING", "SERVING"],
    ]);
    health.close();
    await other.stop();
  });

  it("sends a Watch the initial status and every change", async () => {
    const [process, service] = [watch(""), watch("onceward.v1.IdempotencyService")];
    await eventually(() => process.told.length === 1 && service.told.length === 1, LONG_WAIT);
    serving = false;
    await eventually(() => process.told.length === 2 && service.told.length === 2, LONG_WAIT);
    serving = true;
    await eventually(() => process.told.length === 3 && service.told.length === 3, LONG_WAIT);
    for (const { told, cancel } of [process, service]) {
      expect(told).toEqual(["SERVING", "NOT_SERVING", "SERVING"]);
      cancel();
    }
  });

  it("reports NOT_SERVING on shutdown and ends the Watch without delaying the shutdown", async () => {
    const watches = ["", "onceward.v1.NoService"].map(watch);
    await eventually(() => watches.every(({ told }) => told.length === 1), LONG_WAIT);
    await served.stop(ENDLESS_DRAIN_MS);
    expect(await Promise.all(watches.map(({ ended }) => ended))).toEqual(["OK", "OK"]);
    expect(watches.map(({ told }) => told)).toEqual([["SERVING", "NOT_SERVING"], ["SERVICE_UNKNOWN"]]);
  });
});
