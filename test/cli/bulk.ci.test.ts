import { describe, expect, it } from "vitest";
import { HOOK, onBothStores, openLab, POLL } from "../service/inbox/lab.ts";
import { sendNow } from "../support/webhook-lab.ts";
import { onceward } from "./process.ts";

type Lab = Awaited<ReturnType<typeof openLab>>;

const cli = (lab: Lab, ...args: readonly string[]) =>
  onceward([...args, "-n", lab.namespace], { env: { ONCEWARD_ADDRESS: lab.sidecar().listen } });

/** Leaves a retryable record that is not the inbox's. */
async function fail({ client, namespace }: Lab, key: string, operation = "charge") {
  const address = { namespace, operation, key };
  const { attempt } = await client().call("IdempotencyService/Begin", { address });
  await client().call("IdempotencyService/Complete", {
    address,
    fencingToken: attempt?.fencingToken,
    kind: "RETRYABLE",
  });
  return (await client().call("IdempotencyService/Get", { address })).record;
}

async function listed({ client, namespace }: Lab, filter: object = {}): Promise<string[]> {
  const { records } = await client().call("AdminService/ListRecords", { namespace, ...filter });
  return records.map(({ address }) => `${address?.operation} ${address?.key}`).sort();
}

onBothStores("the records of inbox deliveries", (open) => {
  // Covers deliveries of topics, webhooks and replays, also after the topic is removed from the configuration.
  it("are left out of namespace counts, and out of lists and groups with excludeInbox", async () => {
    const lab = await open({ webhook: { scheme: "github" } });
    const { namespace } = lab;
    await lab.enqueue("sent");
    await lab.settle();
    lab.respond = () => 500;
    await lab.enqueue("e1");
    await lab.post(sendNow("github", {}, "w1"));
    await lab.call("Replay", { source: "orders", target: "a", key: "sent", run: "again", reason: "r" });
    await lab.settle({ dead: 3 });
    // An application's operation may have the name of a topic.
    await fail(lab, "own", "orders");
    const check = async () => {
      expect(await listed(lab)).toEqual([`${HOOK.source} w1`, "orders own", "orders#a e1", "orders#a#again sent"]);
      expect(await listed(lab, { excludeInbox: true })).toEqual(["orders own"]);
      const { groups } = await lab.client().call("AdminService/GroupRecords", { namespace, excludeInbox: true });
      expect(groups).toMatchObject([{ operation: "orders", count: "1" }]);
      const counts = async () =>
        (await lab.client().admin.namespaces({ recount: true })).find((one) => one.namespace === namespace)?.unfinished;
      await expect.poll(counts, POLL).toMatchObject([{ state: "retryable" }]);
    };
    await check();
    await lab.restart({ topic: null });
    await check();
  });
});

describe("resolve --all and forget --all", () => {
  it("leave the inbox's waiting deliveries and dead letters alone, unless -o names their operation", async () => {
    const lab = await openLab({ target: { max_attempts: 1 }, webhook: { scheme: "github" } });
    lab.respond = () => 500;
    await lab.post(sendNow("github", {}, "dead"));
    await lab.settle({ dead: 1 });
    await lab.restart({
      target: { max_attempts: 1e4, backoff_base: "300ms", backoff_cap: "300ms" },
      webhook: { scheme: "github" },
    });
    await lab.enqueue("waiting");
    await expect.poll(() => listed(lab, { states: ["RETRYABLE"] }), POLL).toEqual(["orders#a waiting"]);
    for (const args of [["resolve", "--failed"], ["forget"]]) {
      await fail(lab, `before-${args[0]}`);
      const { stdout } = await cli(lab, ...args, "--all", "--yes", "--reason", "r", "--json");
      const counts = [{ operation: "charge", state: "RETRYABLE", count: 1 }];
      expect(JSON.parse(stdout)).toMatchObject({ done: 1, counts, inbox: "excluded" });
    }
    lab.respond = () => 200;
    await lab.settle({ dead: 1 });
    expect([lab.bodies("a"), lab.bodies("hook")]).toEqual([["waiting"], []]);
    expect(await listed(lab, { states: ["DEAD_LETTERED"] })).toEqual(["/hook dead"]);

    const preview = await cli(lab, "forget", "--all", "-o", "/hook", "--dry-run");
    expect(preview.stdout).toMatch(/\/hook +DEAD_LETTERED +1\n.*belongs to the inbox.*sent to its target again/s);
    const single = await cli(lab, "resolve", "dead", "-o", "/hook", "--failed", "--reason", "r");
    expect(single).toMatchObject({ code: 0, stderr: expect.stringContaining("dropped without being delivered") });
  });

  it("filter by key and start time, and write one audit log entry that includes the filters", async () => {
    const lab = await openLab({ topic: null });
    const startOf = async (key: string) => {
      const createdAt = (await fail(lab, key))?.createdAt ?? "";
      await expect.poll(Date.now, POLL).toBeGreaterThan(Date.parse(createdAt));
      return createdAt;
    };
    await startOf("order-1");
    const from = await startOf("order-2");
    await startOf("refund-3");
    await startOf("order-4");
    const to = await startOf("order-5");
    const filters = ["--key-contains", "ORDER", "--started-after", from, "--started-before", to];
    const { runId } = JSON.parse(
      (await cli(lab, "forget", "--all", ...filters, "-y", "--reason", "r", "--json")).stdout,
    );
    expect(await listed(lab)).toEqual(["charge order-1", "charge order-5", "charge refund-3"]);
    const [all, one] = await Promise.all([cli(lab, "audit"), cli(lab, "audit", "--run", runId)]);
    const [, entry, ...others] = all.stdout.trim().split("\n");
    for (const text of [
      `run=${runId}`,
      "kind=forget_all",
      "key_contains=ORDER",
      "forgotten=2",
      `started_after=${from.slice(0, 19)}`,
    ]) {
      expect(entry).toContain(text);
    }
    expect(others).toEqual([]);
    expect(one.stdout.match(/key=\S+/g)?.sort()).toEqual(["key=order-2", "key=order-4"]);
  });
});
