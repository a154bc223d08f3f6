import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { labels, onceward } from "../cli/process.ts";
import { eventually } from "../support/eventually.ts";
import { type Client, refusalOf } from "../support/grpc.ts";
import { ENTRIES, type SecuredSidecar, startSecured, TOKENS } from "../support/secured.ts";
import { freshFolder } from "../support/sidecar.ts";
import { BOUND, bearer, postJson, tlsClient } from "./wire.ts";

const [OBSERVER, CALLER, OPERATOR, ROOT] = [TOKENS.observer, TOKENS.caller, TOKENS.operator, TOKENS.root].map(bearer);
const FINISHED = { namespace: "payments", key: "finished" };
const RUNNING = { namespace: "payments", key: "running" };
/** Every name in the foreign namespace contains "hidden". */
const FOREIGN = { namespace: "hidden-team", operation: "hidden-operation", key: "hidden-key" };

/** Rejects every delivery, so that events stay in the inbox. */
const target = createServer((_request, response) => response.writeHead(500).end());
const settingsFor = (port: number) => `
targets: { hidden-target: { url: "http://127.0.0.1:${port}/", sign: none } }
topics: [{ name: hidden-topic, namespace: hidden-team, targets: [hidden-target] }]
`;

const folder = freshFolder();
let sidecar: SecuredSidecar;
let client: Client;
let runningToken: string;
beforeAll(async () => {
  const config = join(folder.path, "onceward.yaml");
  await once(target.listen(0, "127.0.0.1"), "listening");
  writeFileSync(config, settingsFor((target.address() as AddressInfo).port));
  sidecar = await startSecured({ env: { ONCEWARD_CONFIG: config } });
  client = tlsClient(sidecar);
  const begin = async (address: object) =>
    (await client.begin({ address, leaseMs: 600_000 }, ROOT)).attempt?.fencingToken ?? "";
  const result = { body: Buffer.from("receipt"), contentType: "text/plain", metadata: { a: "b" }, reference: "s3://r" };
  await client.complete({ address: FINISHED, fencingToken: await begin(FINISHED), kind: "SUCCEEDED", result }, ROOT);
  runningToken = await begin(RUNNING);
  const checkpoint = { name: "charged", step: 1, data: Buffer.from("card") };
  await client.checkpoint({ address: RUNNING, fencingToken: runningToken, ...checkpoint, leaseMs: 600_000 }, ROOT);
  await begin(RUNNING);
  // More retried records than GetStats lists, each retried more often than the granted one.
  for (let n = 0; n < 25; n++) {
    const address = { ...FOREIGN, key: `${FOREIGN.key}-${n}` };
    await client.beginBatch({ items: [{ address }, { address }, { address }, { address }] }, ROOT);
    await client.acquire({ namespace: FOREIGN.namespace, resource: `hidden-resource-${n}`, ttlMs: 300_000 }, ROOT);
  }
});
afterAll(async () => {
  client.close();
  await sidecar.stop();
  target.close();
  folder.remove();
});

describe("another namespace", () => {
  it("is left out of the statistics, and does not displace the granted ones", async () => {
    expect(JSON.stringify(await client.getStats({}, ROOT))).toContain(FOREIGN.key);
    for (const sender of [OBSERVER, CALLER, OPERATOR]) {
      const stats = await client.getStats({}, sender);
      expect(JSON.stringify([stats, await client.getServerInfo({}, sender)])).not.toContain("hidden");
      expect(stats).toMatchObject({ namespaces: [{ namespace: "payments" }], retriedRecords: [{ address: RUNNING }] });
    }
  });

  it.each(["listRecords", "listLeases"] as const)("is not reached by %s with one of its page tokens", async (list) => {
    const { nextPageToken: pageToken } = await client[list]({ namespace: FOREIGN.namespace, pageSize: 1 }, ROOT);
    expect(pageToken).not.toBe("");
    const page = await client[list]({ namespace: "payments", pageToken }, OPERATOR).catch(String);
    expect(JSON.stringify(page)).not.toContain("hidden");
  });

  it("is not reached by naming its topic in a granted namespace", async () => {
    const call = (rpc: string, message: object, token = TOKENS.operator) =>
      postJson(sidecar, `InboxService/${rpc}`, message, { token });
    const [event, queue] = [
      { topic: "hidden-topic", key: FOREIGN.key },
      { source: "hidden-topic", target: "hidden-target" },
    ];
    const { body } = await call("Enqueue", { ...event, namespace: FOREIGN.namespace }, TOKENS.root);
    const listed = () => call("ListDeliveries", { ...queue, namespace: FOREIGN.namespace }, TOKENS.root);
    expect(JSON.stringify(await listed())).toContain(FOREIGN.key);
    const namespace = "payments";
    expect(await call("Enqueue", { ...event, namespace })).toMatchObject({ status: 400 });
    expect(JSON.stringify(await call("ListQueues", { namespace }))).not.toContain("hidden");
    const responses = [
      await call("ListDeliveries", { ...queue, namespace }),
      await call("GetEvent", { source: queue.source, eventId: body.eventId, namespace }),
      await call("Discard", { ...queue, namespace, state: "WAITING", reason: "test" }),
    ];
    for (const response of responses) expect(response.body.message).toMatch(/^source: is no .* in namespace payments$/);
    expect(JSON.stringify(await listed())).toContain(FOREIGN.key);
  });

  it("is not named by the warning about an invalid access file", async () => {
    const entry = { name: "hidden-caller", role: "caller", tokens: [TOKENS.unknown] } as const;
    await sidecar.setCallers([...ENTRIES, entry, entry]);
    onTestFinished(() => sidecar.setCallers(ENTRIES));
    const warnings = async (sender: typeof ROOT) => JSON.stringify((await client.getServerInfo({}, sender)).warnings);
    expect(await warnings(ROOT)).toContain("is already used by hidden-caller");
    for (const sender of [OBSERVER, CALLER, OPERATOR]) {
      expect(await warnings(sender)).toContain("RELOAD_FAILED");
      expect(await warnings(sender)).not.toContain("hidden");
    }
  });

  it("gives the same error for a record that exists and one that does not", async () => {
    const get = (key: string) => refusalOf(client.get({ address: { ...FOREIGN, key } }, OPERATOR));
    expect(await get(`${FOREIGN.key}-0`)).toEqual(await get("absent"));
  });
});

describe("a record's fencing token", () => {
  it("is listed only for an operator", async () => {
    const listed = async (sender: typeof ROOT) =>
      (await client.listRecords({ namespace: "payments" }, sender)).records.map(({ fencingToken }) => fencingToken);
    expect([await listed(OBSERVER), await listed(CALLER), await listed(OPERATOR)]).toEqual([
      ["0"],
      ["0"],
      [runningToken],
    ]);
  });

  it("is in no Get, and in no Begin of a competing caller", async () => {
    const responses = [OBSERVER, CALLER].map((sender) => client.get({ address: RUNNING }, sender));
    const shown = await Promise.all([...responses, client.begin({ address: RUNNING }, CALLER)]);
    expect(shown.map(({ record }) => record?.fencingToken)).toEqual(["0", "0", "0"]);
  });

  it("reaches a caller with UNRESOLVED", async () => {
    const request = { address: { key: "lapsed" }, leaseMs: 100, lapsePolicy: "HOLD" } as const;
    const { attempt } = await client.begin(request, CALLER);
    await expect
      .poll(() => client.begin(request, CALLER), BOUND)
      .toMatchObject({ outcome: "UNRESOLVED", record: { fencingToken: attempt?.fencingToken } });
  });
});

describe("an observer", () => {
  it("learns that a result exists, but nothing of its content", async () => {
    const { record } = await client.get({ address: FINISHED }, OBSERVER);
    expect(record).toMatchObject({ state: "SUCCEEDED", resultOmitted: true });
    expect(record?.result).toEqual({
      body: Buffer.alloc(0),
      bodySha256: Buffer.alloc(0),
      metadata: {},
      reference: "",
      contentType: "text/plain",
      bodySize: "7",
      omitted: ["body", "reference", "metadata"],
    });
    const full = (await client.get({ address: FINISHED }, CALLER)).record;
    expect(full).toMatchObject({ resultOmitted: false, result: { body: Buffer.from("receipt"), reference: "s3://r" } });
  });

  it("is told by the CLI that its role hides the content, and is shown no token", async () => {
    const env = {
      ONCEWARD_ADDRESS: sidecar.address,
      ONCEWARD_CALLER_CA: sidecar.files.ca,
      ONCEWARD_TOKEN: TOKENS.observer,
    };
    const run = async (...args: string[]) => (await onceward([...args, "-n", "payments"], { env })).stdout;
    const [finished, running, list] = await Promise.all([
      run("get", FINISHED.key),
      run("get", RUNNING.key),
      run("list"),
    ]);
    const hidden = "results and checkpoint data need the role caller";
    expect([labels(finished), labels(running)]).toMatchObject([{ result: "text/plain, 7 bytes", hidden }, { hidden }]);
    expect(finished).not.toContain("too large");
    expect(list).toContain(RUNNING.key);
    expect(list).not.toMatch(/ 0\b/);
  });

  it("sees a checkpoint's name, but not its data", async () => {
    const checkpoints = async (sender: typeof ROOT) => {
      const { record } = await client.get({ address: RUNNING }, sender);
      const { records } = await client.listRecords({ namespace: "payments" }, sender);
      return [record, ...records].map((one) => `${one?.checkpoint?.name}:${one?.checkpoint?.data}`);
    };
    expect(await checkpoints(OBSERVER)).toEqual(["charged:", "charged:"]);
    expect(await checkpoints(CALLER)).toEqual(["charged:card", "charged:card"]);
  });
});

describe("the audit log", () => {
  it("records the credential's name beside the claimed actor", async () => {
    const claimed = { actor: "claimed", reason: "test" };
    await client.resolve({ address: { key: "a" }, resolution: "RETRY", ...claimed }, OPERATOR);
    await client.forget({ address: { key: "a" }, ...claimed }, OPERATOR);
    await client.forceRelease({ resource: "a", ...claimed }, OPERATOR);
    await client.reset({ stream: "a", to: 1, ...claimed }, OPERATOR);
    await client.skip({ stream: "a", expectedLast: 1, to: 2, ...claimed }, OPERATOR);
    const audited = () => sidecar.stdout().match(/^.*"actor":"claimed".*\n/gm) ?? [];
    await eventually(() => audited().length === 5, BOUND);
    for (const line of audited()) expect(JSON.parse(line)).toMatchObject({ actor: "claimed", credential: "operator" });
  });
});
