/** 0.7.0 was the last release without lists of fields and the stale state. */
import { join } from "node:path";
import { it } from "vitest";
import { openOnceward } from "../../../../clients/typescript/src/index.ts";
import { treeOf } from "../../../contract/tree.ts";
import { PATH, post, prepareSidecar } from "../../../proxy/inbox/lab.ts";
import { PostgresServer } from "../../../support/postgres-server.ts";
import { MAIN } from "../../../support/program.ts";
import { untilReady } from "../../../support/ready.ts";
import { RedisServer } from "../../../support/redis-server.ts";
import { startProcess } from "../../../support/sidecar.ts";
import { sendNow } from "../../../support/webhook-lab.ts";
import { HMAC } from "./steps.ts";

const tree = treeOf({ commit: "1171254c" });
const webhook = { ...HMAC, secrets: "env:github", stream: "json:/stream", sequence: "json:/at" };

it.concurrent.for([
  ["embedded", undefined],
  ["Redis", RedisServer],
  ["PostgreSQL", PostgresServer],
] as const)(
  "delivers what 0.7.0 queued, lists what it dropped and shares its keys, on the %s store",
  { timeout: 300_000 },
  async ([, Server], context) => {
    const { expect, skip, onTestFinished } = context;
    skip(tree === undefined, "needs git's history");
    const server = await Server?.start();
    onTestFinished(() => server?.remove());
    const store = server instanceof PostgresServer ? server.url(await server.newDatabase()) : server?.url();
    const { environment, namespace, upstream } = await prepareSidecar(context, store, { webhook });
    const queue = { namespace, source: PATH, target: "upstream" };
    async function start(main: string) {
      const sidecar = await startProcess(environment, [process.execPath, main, "serve"]);
      const client = openOnceward({ address: sidecar.ready.listen, timeoutMs: 60_000 });
      const kill = async () => {
        client.close();
        sidecar.signal("SIGKILL");
        await sidecar.exited;
      };
      onTestFinished(kill);
      await untilReady(sidecar.ready.ops);
      const list = async (fields = {}) =>
        (await client.call("InboxService/ListDeliveries", { ...queue, ...fields })).deliveries.map(({ key }) => key);
      const send = (at: number) => post(sidecar.ready.http, sendNow("github", { id: `%,${at}`, stream: "a,b%", at }));
      return { client, kill, list, send, drained: () => expect.poll(() => list()).toEqual([]) };
    }

    const released = await start(join(tree!.path, "src/main.ts"));
    for (const at of [5, 4]) await released.send(at).then(released.drained);
    await released.client.call("InboxService/PauseQueue", queue);
    await released.send(6);
    if (server === undefined) await released.kill();

    const current = await start(MAIN);
    for (const at of [5, 6]) expect((await current.send(at)).text).toContain("already received");
    await current.send(7);
    await current.client.call("InboxService/ResumeQueue", queue);
    for (const at of [7, 8]) await (server === undefined ? current : released).send(at);
    await current.drained();
    expect(upstream.ids()).toEqual(["%,5", "%,6", "%,7", "%,8"]);
    expect(await current.list({ state: "STALE" })).toEqual(["%,4"]);
  },
);
