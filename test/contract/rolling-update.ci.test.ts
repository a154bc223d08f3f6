/** Two sidecars of the latest release are replaced one by one, while its client, the guard and the inbox are in use. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, expect, it, type TestContext } from "vitest";
import type { Onceward } from "../../clients/typescript/src/index.ts";
import manifest from "../../package.json" with { type: "json" };
import { openReceiver, QUICK } from "../proxy/inbox/lab.ts";
import { eventually } from "../support/eventually.ts";
import { reserveAddress } from "../support/ports.ts";
import { PostgresServer } from "../support/postgres-server.ts";
import { MAIN } from "../support/program.ts";
import { untilReady } from "../support/ready.ts";
import { AOF_ALWAYS, RedisServer } from "../support/redis-server.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { sendNow } from "../support/webhook-lab.ts";
import { SENDER_SECRETS } from "../support/webhook-senders.ts";
import { LATEST_RELEASE } from "./releases.ts";
import { releasedClient, releasedPath, treeOf } from "./tree.ts";

const PAUSE_MS = 50;
/** The target responds this late, so that a shutdown finds running effects. */
const EFFECT_MS = 30;
/** Each sender has this many more keys acknowledged before the next step of the update. */
const KEYS_PER_STEP = 5;

/** A sidecar's addresses, which its successor takes over, and the client of its service. */
interface Pod {
  readonly listen: string;
  readonly http: string;
  readonly client: Onceward;
}

const bodyOf = (id: string) => JSON.stringify({ id });

async function post(url: string, headers: Readonly<Record<string, string>>, id: string): Promise<void> {
  const response = await fetch(url, { method: "POST", headers, body: bodyOf(id) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${id}: ${response.status} ${text}`);
}

/** Each sends a key through a pod, and resolves once it is acknowledged. */
const SENDERS: Readonly<Record<string, (pod: Pod, id: string, target: string) => Promise<unknown>>> = {
  once: ({ client }, id, target) => client.once("charge", id, () => post(target, {}, id)),
  guard: ({ http }, id) => post(`http://${http}/pay`, { "idempotency-key": id, authorization: "alice" }, id),
  webhook: ({ http }, id) => post(`http://${http}/hook`, sendNow("standard", bodyOf(id), id).headers, id),
  topic: ({ client }, id) =>
    client.call("InboxService/Enqueue", { topic: "orders", key: id, body: Buffer.from(bodyOf(id)) }),
};

const STORES = {
  async Redis({ onTestFinished }: TestContext) {
    const server = await RedisServer.start({ args: AOF_ALWAYS });
    onTestFinished(() => server.remove());
    return server.url();
  },
  async PostgreSQL({ onTestFinished }: TestContext) {
    const server = await PostgresServer.start();
    onTestFinished(() => server.remove());
    return server.url(await server.newDatabase());
  },
};

afterEach(killAll);

it.for(["Redis", "PostgreSQL"] as const)(
  `a rolling update from ${LATEST_RELEASE.version} loses and doubles nothing on %s`,
  { skip: treeOf(LATEST_RELEASE) === undefined, timeout: 600_000 },
  async (kind, context) => {
    const folder = freshFolder();
    context.onTestFinished(folder.remove);
    const target = await openReceiver(context);
    let rejected = "dead";
    target.respond = ({ id }) => sleep(EFFECT_MS, id === rejected ? 422 : 200);
    const env = {
      ONCEWARD_STORE: await STORES[kind](context),
      ONCEWARD_CONFIG: join(folder.path, "onceward.yaml"),
      ONCEWARD_HTTP_UPSTREAM: target.address,
      // The release ignores an unknown variable, but would reject this name in the file.
      ONCEWARD_HTTP_RETRY_ON: "401,408,425,429",
      SECRET: SENDER_SECRETS.standard,
    };
    const settings = {
      // No lease may lapse and no shutdown may abort an effect, however busy the machine is.
      ...{ lease: "10m", drain: "2m", http_scope: "header:authorization", http_namespace: "default" },
      topics: [{ name: "orders", namespace: "default", targets: ["ledger"] }],
      webhooks: [{ path: "/hook", scheme: "standard", secrets: "env:SECRET", targets: ["ledger"] }],
      targets: { ledger: { ...QUICK, url: target.url, sign: "none", timeout: "2m", dead_letter_on: [422] } },
    };
    writeFileSync(env.ONCEWARD_CONFIG, JSON.stringify(settings));

    const { openOnceward } = await releasedClient();
    async function start(main: string, { listen, http }: Pod) {
      const addresses = { ONCEWARD_LISTEN: listen, ONCEWARD_HTTP_LISTEN: http };
      const sidecar = await startProcess({ ...env, ...addresses }, [process.execPath, main, "serve"]);
      await untilReady(sidecar.ready.ops);
      return sidecar;
    }
    const [pods, released] = [[] as Pod[], [] as Awaited<ReturnType<typeof start>>[]];
    for (const _ of [1, 2]) {
      const [listen, http] = [await reserveAddress(), await reserveAddress()];
      const pod = { listen, http, client: openOnceward({ address: listen, timeoutMs: 120_000 }) };
      context.onTestFinished(pod.client.close);
      pods.push(pod);
      released.push(await start(releasedPath("src/main.ts"), pod));
    }

    const { call } = pods[0]!.client;
    const counts = async (state: "waiting" | "dead") =>
      (await call("InboxService/ListQueues", {})).queues.map((queue) => Number(queue[state])).sort();
    await SENDERS.topic?.(pods[0]!, "dead", target.url);
    await expect.poll(() => counts("dead")).toEqual([0, 1]);

    // Every key is sent through both pods concurrently, and retried until each has acknowledged it.
    let isStopping = false;
    context.onTestFinished(() => {
      isStopping = true;
    });
    const senders = Object.entries(SENDERS).map(([name, send]) => {
      const ids: string[] = [];
      const sending: Promise<unknown>[] = [];
      const sendThrough = (pod: Pod, id: string) => eventually(() => send(pod, id, target.url), { timeout: 300_000 });
      const stopped = (async () => {
        while (!isStopping) {
          const id = `${name}-${ids.length}`;
          const both = pods.map((pod) => sendThrough(pod, id));
          sending.push(Promise.allSettled(both));
          await Promise.any(both);
          ids.push(id);
          await sleep(PAUSE_MS);
        }
        await Promise.all(sending);
      })();
      return { ids, stopped, sendThrough };
    });
    async function progress() {
      const wanted = senders.map(({ ids }) => ids.length + KEYS_PER_STEP);
      await eventually(() => senders.every(({ ids }, n) => ids.length >= (wanted[n] ?? 0)));
    }

    await progress();
    for (const [n, pod] of pods.entries()) {
      released[n]?.signal("SIGTERM");
      expect(await released[n]?.exited).toMatchObject({ code: 0 });
      await start(MAIN, pod);
      await progress();
    }
    isStopping = true;
    await Promise.all(senders.map(({ stopped }) => stopped));

    const acknowledged = ["dead", ...senders.flatMap(({ ids }) => ids)].sort();
    async function expectEachEffectOnce() {
      await expect.poll(() => counts("waiting")).toEqual([0, 0]);
      expect(target.ids().sort()).toEqual(acknowledged);
    }
    // Checked before the late retries too, because they would make up for a lost effect.
    await expectEachEffectOnce();
    for (const { ids, sendThrough } of senders) await Promise.all(ids.map((id) => sendThrough(pods[0]!, id)));
    await expectEachEffectOnce();
    rejected = "";
    acknowledged.unshift("dead");
    await call("InboxService/Redrive", { source: "orders", target: "ledger", reason: "the target is fixed" });
    await expectEachEffectOnce();
    await context.annotate(`${acknowledged.length} keys acknowledged, ${target.ids().length} effects`);
    expect(await call("AdminService/ListRecords", {})).toMatchObject({ records: [] });
    for (const { client } of pods) {
      const { version, gapWindows } = await client.call("AdminService/GetServerInfo", {});
      expect({ version, gapWindows }).toEqual({ version: manifest.version, gapWindows: [] });
    }
  },
);
