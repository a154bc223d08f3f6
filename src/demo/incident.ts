/** Stages the aftermath of a payment provider's outage through the public API, for the console's demo and tests. */
import { setTimeout as pause } from "node:timers/promises";
import type { Rpc, RpcRequest, RpcResponse } from "../../clients/typescript/src/index.ts";

type Call = <Name extends Rpc>(rpc: Name, message: RpcRequest<Name>) => Promise<RpcResponse<Name>>;
type Begin = RpcRequest<"IdempotencyService/Begin">;
type Ending = RpcRequest<"IdempotencyService/Complete">;
/** Lets a test replace each text that a caller chooses. */
type Rewrite = (text: string, bytesMax: number) => string;

const NAMESPACE = "payments";
export const UNKNOWN_CHARGES = 37;
const CRASH: Begin = { leaseMs: 100 };
const LEASES = { "nightly-payout": "scheduler-0", "ledger-compaction": "ledger-2" };

function range(count: number, from = 1): number[] {
  return Array.from({ length: count }, (_, index) => from + index);
}

function retryable(error: string): Ending {
  return { kind: "RETRYABLE", error, retryAfterMs: 1 };
}

class Shop {
  readonly call: Call;
  readonly text: Rewrite;

  constructor(call: Call, text: Rewrite = (same) => same) {
    this.call = call;
    this.text = text;
  }

  /** One attempt. Without an ending it crashes. */
  async attempt(operation: string, key: string, begin: Begin, ending?: Ending): Promise<void> {
    const { text } = this;
    const { namespace = NAMESPACE, stream } = begin.address ?? {};
    const address = {
      namespace,
      operation: text(operation, 128),
      key: text(key, 512),
      stream: stream && text(stream, 256),
    };
    const owner = text(begin.owner ?? `checkout-${key.charCodeAt(key.length - 1) % 4}`, 256);
    const request = {
      lapsePolicy: "HOLD",
      leaseMs: 600_000,
      fingerprint: { payload: key },
      ...begin,
      address,
      owner,
    } as const;
    const { outcome, attempt, retryAfterMs } = await this.call("IdempotencyService/Begin", request);
    if (outcome === "BACKING_OFF")
      return pause(Number(retryAfterMs)).then(() => this.attempt(operation, key, begin, ending));
    if (outcome !== "STARTED" || ending === undefined) return;
    const error = ending.error && text(ending.error, 4096);
    await this.call("IdempotencyService/Complete", { ...ending, address, error, fencingToken: attempt?.fencingToken });
    if (ending.kind === "RETRYABLE") await pause(5);
  }

  /** A successful charge, sent `copies` times. */
  async charge(order: number, copies: number): Promise<void> {
    const id = JSON.stringify(this.text(`ch_${order}`, 512));
    const body = `{"id":${id},"cents":${(order * 37) % 9000},"ledger_entry":9007199254740993}`;
    const ending = { kind: "SUCCEEDED", result: { body, contentType: "application/json" } } as const;
    for (const _ of range(copies))
      await this.attempt("charge", `order-${order}`, { owner: `merchant-${order % 25}` }, ending);
  }

  /** One request under many new keys, which defeats deduplication. */
  async replayUnderNewKeys(from: number): Promise<void> {
    const begin = { owner: "merchant-77", fingerprint: { payload: "the same request" } };
    await Promise.all(range(100, from).map((n) => this.attempt("charge", `retry-${n}`, begin, { kind: "SUCCEEDED" })));
  }

  async holdLeases(): Promise<void> {
    for (const [resource, owner] of Object.entries(LEASES)) {
      const lease = { resource: this.text(resource, 512), owner: this.text(owner, 256) };
      await this.call("LeaseService/Acquire", { namespace: NAMESPACE, ...lease, ttlMs: 300_000 });
    }
  }
}

async function stageRecords(shop: Shop): Promise<void> {
  const crashes = range(UNKNOWN_CHARGES, 1001).map(async (order) => {
    const error = retryable(`provider timed out after ${30_000 + order} ms`);
    if (order % 3 === 1) await shop.attempt("charge", `order-${order}`, {}, error);
    await shop.attempt("charge", `order-${order}`, CRASH);
  });
  const deadLetters = range(6, 501).map(async (refund) => {
    const error = retryable(`provider returned 503 for request ${refund * 7919}`);
    for (const _ of range(4)) await shop.attempt("refund", `refund-${refund}`, { maxAttempts: 3 }, error);
  });
  const elsewhere = { address: { namespace: "notifications" } };
  const receipts = range(9, 1001).map((order) =>
    shop.attempt("send-receipt", `order-${order}`, elsewhere, retryable("mail server is busy")),
  );
  const payouts = range(4).map((n) => shop.attempt("payout", `payout-${n}`, {}, retryable("bank rate limit reached")));
  const recovered = range(5, 401).map(async (refund) => {
    await shop.attempt("refund", `refund-${refund}`, {}, retryable("connection reset"));
    await shop.attempt("refund", `refund-${refund}`, {}, { kind: "SUCCEEDED" });
  });
  await Promise.all([...crashes, ...deadLetters, ...receipts, ...payouts, ...recovered]);
  await shop.attempt("payout", "payout-5", { leaseMs: 3_600_000 });
}

async function stageStreams(shop: Shop): Promise<void> {
  const post = (stream: string, sequence: number, ending: Ending = { kind: "SUCCEEDED" }) =>
    shop.attempt(
      "post-entry",
      `${stream}-${sequence}`,
      { address: { stream }, ordering: { mode: "STRICT_NEXT", sequence } },
      ending,
    );
  for (const sequence of [1, 2, 4]) await post("account-42", sequence);
  await post("account-77", 1);
  await post("account-77", 2, { kind: "FAILED", error: "the account is closed" });
}

async function stageInbox({ call, text }: Shop): Promise<void> {
  const event = { namespace: NAMESPACE, contentType: "application/json" };
  for (const n of range(12)) {
    const body = JSON.stringify({
      type: n % 4 === 0 ? "order.refunded" : "order.paid",
      order: text(`order-${n}`, 512),
    });
    await call("InboxService/Enqueue", { ...event, topic: "orders", key: text(`evt-${n}`, 512), body });
  }
  for (const sequence of [1, 3, 4]) {
    const place = { key: text(`balance-${sequence}`, 512), stream: text("wallet-9", 256), sequence };
    await call("InboxService/Enqueue", { ...event, topic: "balances", ...place, body: JSON.stringify({ sequence }) });
  }
}

/** Resolves when everything can be seen through the API. The sidecar needs the settings of `openTargets`. */
export async function stageIncident(call: Call, rewrite?: Rewrite): Promise<void> {
  const shop = new Shop(call, rewrite);
  await Promise.all([stageRecords(shop), stageStreams(shop), stageInbox(shop), shop.holdLeases()]);
  await Promise.all(range(150).map((order) => shop.charge(order, order % 7 === 0 ? 2 : 1)));
  await shop.replayUnderNewKeys(0);
  const address = { namespace: NAMESPACE, operation: shop.text("payout", 128), key: shop.text("payout-4", 512) };
  const audit = { actor: shop.text("on-call", 256), reason: shop.text("paid by bank transfer instead", 4096) };
  await call("AdminService/Resolve", { address, resolution: "FAILED", ...audit });
  for (let waited = 0; !(await isStaged(call)); waited++) {
    if (waited === 300) throw new Error("the dead letters and the anomaly did not appear within a minute");
    await pause(200);
  }
}

async function isStaged(call: Call): Promise<boolean> {
  const { queues } = await call("InboxService/ListQueues", { namespace: NAMESPACE });
  const { anomalies } = await call("AdminService/GetRetryStats", {});
  const isBroken = queues.some(({ dead }) => dead === "3") && queues.some(({ breakerOpen }) => breakerOpen);
  return isBroken && queues.some(({ parked }) => parked !== "0") && anomalies.length > 0;
}

/** Sends ordinary traffic until the signal is aborted, so that the charts move and the anomaly stays active. */
export async function keepBusy(call: Call, signal: AbortSignal): Promise<void> {
  const shop = new Shop(call);
  for (let tick = 1; !signal.aborted; tick++) {
    const orders = range(Math.round(8 + 3 * Math.sin(tick / 37) + 2 * Math.sin(tick / 11)), 10_000 + tick * 13);
    await Promise.all(orders.map((order) => shop.charge(order, Math.random() < 0.12 ? 2 : 1)));
    if (tick % 240 === 0) await shop.replayUnderNewKeys(tick);
    if (tick % 10 === 0) await shop.holdLeases();
    await pause(1000, undefined, { signal }).catch(() => undefined);
  }
}

/** The provider's list of charges: 30 of the unknown ones were paid, one of them twice, and two were declined. */
export function providerExport(): string {
  const row = (order: number, status: string, id = `ch_${order}`) => `${id},order-${order},${status}\r\n`;
  const rows = range(32, 1001).map((order) => row(order, order > 1030 ? "Declined" : "Paid"));
  return ["Charge,Reference,Status\r\n", ...rows, row(1007, "Paid", "ch_2007")].join("");
}
