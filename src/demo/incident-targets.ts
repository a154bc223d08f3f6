/** The services that the inbox of the staged incident delivers to. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";

const MAX_ATTEMPTS = 2;

export interface Targets {
  /** For the sidecar's settings file. */
  readonly settings: object;
  /** The bodies that each target has accepted. */
  readonly received: Readonly<Record<string, readonly string[]>>;
  close(): void;
}

/** `ledger` works. `crm` rejects each refund until it is a dead letter, then accepts it. `analytics` is down. */
export async function openTargets(): Promise<Targets> {
  const received: Record<string, string[]> = { ledger: [], crm: [] };
  const rejections = new Map<string, number>();
  const server = createServer(async (request, response) => {
    const target = request.url?.slice(1) ?? "";
    const body = String(await buffer(request).catch(() => ""));
    const rejected = rejections.get(body) ?? 0;
    if (target === "analytics") response.writeHead(503).end("down for maintenance");
    else if (target === "crm" && body.includes("refunded") && rejected < MAX_ATTEMPTS) {
      rejections.set(body, rejected + 1);
      response.writeHead(422).end("unknown event type");
    } else {
      received[target]?.push(body);
      response.end();
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const settings = {
    topics: [
      { name: "orders", namespace: "payments", targets: ["ledger", "crm", "analytics"] },
      { name: "balances", namespace: "payments", targets: ["ledger"], order: "next" },
    ],
    targets: {
      ledger: { url: `${base}/ledger`, sign: "none" },
      crm: { url: `${base}/crm`, sign: "none", max_attempts: MAX_ATTEMPTS, backoff_base: "100ms", breaker_failures: 0 },
      analytics: { url: `${base}/analytics`, sign: "none", max_attempts: 0 },
    },
  };
  return { settings, received, close: () => server.close().closeAllConnections() };
}
