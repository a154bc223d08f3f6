/** The link from an inner call to its parent, beside 0.7.0, which is the last release without it. */
import { describe, expect, it, onTestFinished } from "vitest";
import { locationOf } from "../../src/domain/address.ts";
import type { packRecord } from "../../src/store/format/record.ts";
import { ShardKeys } from "../../src/store/redis/scripts/keys.ts";
import { onceward } from "../cli/process.ts";
import { embedded, readySidecar, redis } from "../copy/lab.ts";
import { SECOND } from "../support/commands.ts";
import { lapseAll } from "../support/end-lease.ts";
import { killAll, startProcess } from "../support/sidecar.ts";
import { narrow } from "../support/subject.ts";
import { hasTool } from "../support/tools.ts";
import { INNER as address, OUTER, storeBilling } from "./billing.ts";
import { type Build, buildIn, type Serving } from "./builds.ts";
import { PLACES, type Place } from "./places.ts";
import { FROM_US } from "./stored.ts";
import { ROOT, treeOf } from "./tree.ts";

const tree = treeOf({ commit: "1171254c" });
const [older, newer] = await Promise.all([buildIn(tree?.path ?? ROOT), buildIn(ROOT)]);
const STORES = (["embedded", "redis", "postgres"] as const).filter((name) => name !== "postgres" || hasTool(name));
const PLAIN = { address, attemptId: "first", owner: "web-1" };

async function open(name: (typeof STORES)[number]) {
  const place: Place = await PLACES[name]();
  onTestFinished(place.remove);
  let nowUs = FROM_US;
  return async <T>(build: Build, work: (serving: Serving) => Promise<T>) => {
    nowUs += SECOND * 1000;
    const serving = await place.serve(build, nowUs, 2);
    return work(serving).finally(serving.stop);
  };
}

describe.skipIf(tree === undefined)("0.7.0 from git's history", () => {
  it.each(STORES)("keeps a parent through a retry and drops it at Complete, on the %s store", async (name) => {
    const served = await open(name);
    const parent = () => served(newer, async ({ client }) => (await client.get({ address })).record?.parent);
    await served(newer, storeBilling);
    await served(older, ({ client }) => client.resolve({ address, resolution: "RETRY", reason: "not sent" }));
    const fencingToken = (await served(older, ({ client }) => client.begin({ address }))).attempt?.fencingToken ?? "";
    expect(await parent()).toEqual(OUTER);
    await served(older, ({ client }) => client.complete({ address, fencingToken, kind: "SUCCEEDED" }));
    expect(await parent()).toBeNull();
  });

  it("packs the same record for a Begin without a parent", async () => {
    const packedBy = async (build: Build) =>
      (await open("embedded"))(build, async ({ client, store, from }) => {
        await client.begin(PLAIN);
        const format = await from<{ packRecord: typeof packRecord }>("src/store/format/record.ts");
        return format.packRecord(narrow("found", await store.get(address)).record, "");
      });
    expect(await packedBy(newer)).toEqual(await packedBy(older));
  });

  it("stores the same bytes in Redis for a Begin without a parent, with the same commands", async () => {
    const key = new ShardKeys().record(locationOf(address));
    const writtenBy = async (build: Build) => {
      const server = await redis();
      const { client, stop } = await build.redis(server, FROM_US, 2);
      await client.begin({ address: OUTER }); // Loads the script.
      const monitor = await server.client().monitor();
      const commands: string[] = [];
      monitor.on("monitor", (_, args: string[]) => args.includes(key) && commands.push(args[0] ?? ""));
      await client.begin(PLAIN).finally(stop);
      const bytes = await server.client().getrangeBuffer(key, 0, -1);
      await expect.poll(() => commands.at(-1)).toBe("getrange");
      monitor.disconnect();
      return { bytes, commands };
    };
    const written = await writtenBy(newer);
    expect(written.commands).toContain("SET");
    expect(written).toEqual(await writtenBy(older));
  });

  it.each(["client", "sidecar"])("as the %s links nothing, and find still gives safe advice", async (part) => {
    onTestFinished(killAll);
    const serve = [process.execPath, `${tree?.path}/src/main.ts`, "serve"] as const;
    const listen =
      part === "sidecar"
        ? (await startProcess({ ONCEWARD_STORE: embedded() }, serve)).ready.listen
        : (await readySidecar(embedded())).address;
    const { openOnceward } = await (part === "client" ? older : newer).from<
      typeof import("../../clients/typescript/src/index.ts")
    >("clients/typescript/src/index.ts");
    const client = openOnceward({ address: listen, timeoutMs: 60_000 });
    onTestFinished(client.close);
    const paid = client.once(
      "invoice-paid",
      "in_1",
      ({ downstreamKey }) => client.once("mail", downstreamKey, () => Promise.reject(new Error("timeout"))),
      { repeatable: true },
    );
    await expect(paid).rejects.toThrow("timeout");
    await lapseAll(client);
    const { stdout, stderr } = await onceward(["find", "in_1", "--address", listen]);
    expect(stdout).toContain(part === "client" ? "look for a held inner call" : "do the rest yourself");
    expect(stdout).not.toMatch(/^inner call/m);
    expect(stderr).toBe("");
  });
});
