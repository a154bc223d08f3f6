/** The notes that a sidecar of 0.9.0 or later leaves in a shared store for the other sidecars. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { epochMs } from "../../src/base/units.ts";
import type { IndexStore } from "../../src/store/indexes/port.ts";
import { freshFolder } from "../support/sidecar.ts";
import { SENDER_SECRETS } from "../support/webhook-senders.ts";
import type { Serving } from "./builds.ts";

export const AUTHOR = "shop-7d9c5b6f4-x2x4z";
const target = { url: "http://127.0.0.1:1/", sign: "none" };
export const FILE = {
  topics: [{ name: "orders", targets: ["billing"] }],
  webhooks: [{ path: "/hooks/stripe", scheme: "stripe", secrets: "env:STRIPE" }],
  targets: { billing: target, mail: target },
  http: { routes: [{ match: { methods: ["POST"], path: "/charges" } }] },
};

interface Peer {
  readonly pod: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly file?: object;
  /** Otherwise it only reads. It never withdraws a note, like a sidecar that is killed. */
  readonly writes?: boolean;
}

async function modulesOf({ from }: Serving) {
  return {
    ...(await from<typeof import("../../src/base/clock.ts")>("src/base/clock.ts")),
    ...(await from<typeof import("../../src/config/load.ts")>("src/config/load.ts")),
    ...(await from<typeof import("../../src/service/access/identity.ts")>("src/service/access/identity.ts")),
    ...(await from<typeof import("../../src/service/deployment/checks.ts")>("src/service/deployment/checks.ts")),
    ...(await from<typeof import("../../src/service/inbox/hub.ts")>("src/service/inbox/hub.ts")),
    ...(await from<typeof import("../../src/telemetry/logger.ts")>("src/telemetry/logger.ts")),
  };
}

/** Lets a replica of the shop's proxy compare itself with the others once. */
export async function compareAs(serving: Serving, { pod, environment: more, file = FILE, writes = false }: Peer) {
  const build = await modulesOf(serving);
  await using closing = new AsyncDisposableStack();
  const folder = freshFolder();
  closing.defer(folder.remove);
  const environment = {
    ...{ ONCEWARD_CONFIG: join(folder.path, "onceward.yaml"), ONCEWARD_STORE: "redis+unix:///unused" },
    ...{ ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ONCEWARD_HTTP_UPSTREAM: "unix:/unused", ONCEWARD_DEPLOYMENT: "shop" },
    ...{ K8S_NAMESPACE_NAME: "prod", K8S_POD_NAME: pod, STRIPE: SENDER_SECRETS.stripe },
    ...more,
  };
  writeFileSync(environment.ONCEWARD_CONFIG, JSON.stringify(file));
  const { settings } = await build.readSettings(environment);
  const real = serving.store.indexes;
  const indexes: IndexStore = {
    parts: real.parts,
    partOf: (slot) => real.partOf(slot),
    audit: (...args) => real.audit(...args),
    read: (...args) => real.read(...args),
    add: async (...args) => !writes || real.add(...args),
    remove: async () => {},
  };
  const checks = new build.DeploymentChecks({
    settings,
    inbox: new build.InboxHub(settings),
    store: { indexes, status: () => ({ shards: [] }) },
    clock: { ...build.systemClock, now: () => epochMs(Math.floor(serving.nowUs() / 1000)) },
    logger: build.silentLogger,
    version: "1.2.3",
  });
  closing.defer(() => checks.close());
  checks.start({ environment, listen: settings.listen, unknown: [] });
  const sidecars = await checks.sidecars(build.ANYONE);
  return { sidecars, findings: checks.findings().map(({ code, message }) => `${code}: ${message}`) };
}

/** Call it last, because a note counts for only a few minutes. */
export async function storeNotes(serving: Serving): Promise<void> {
  await compareAs(serving, { pod: AUTHOR, writes: true });
}
