/** A payment provider that deduplicates only by `Idempotency-Key`. A test chooses its fault for each order. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { json } from "node:stream/consumers";

interface Refund {
  readonly order: string;
  readonly cents: number;
  readonly reference: string;
}

interface Fault {
  /** Default: true. */
  readonly pays?: boolean;
  /** The response waits for this. */
  readonly until?: Promise<void>;
  /** Default: 200. */
  readonly status?: number | "disconnect";
}

export type Provider = Awaited<ReturnType<typeof startProvider>>;

export async function startProvider(port = 0) {
  const requests: Refund[] = [];
  const paid: (Refund & { id: string; key: unknown })[] = [];
  const lookups: (string | null)[] = [];
  const faults = new Map<string, Fault>();

  async function handle(request: IncomingMessage, response: ServerResponse) {
    const url = new URL(request.url ?? "", "http://127.0.0.1");
    if (url.pathname !== "/refunds") return response.writeHead(404).end();
    if (request.method === "GET") {
      const reference = url.searchParams.get("reference");
      lookups.push(reference);
      return response.end(JSON.stringify(paid.filter((refund) => refund.reference === reference)));
    }
    const refund = (await json(request)) as Refund;
    const { pays = true, until, status = 200 } = faults.get(refund.order) ?? {};
    requests.push(refund);
    const key = request.headers["idempotency-key"];
    const earlier = key === undefined ? undefined : paid.find((one) => one.key === key);
    const id = earlier?.id ?? `re_${requests.length}`;
    if (pays && earlier === undefined) paid.push({ ...refund, id, key });
    await until;
    if (status === "disconnect") return response.destroy();
    // A redirect leads back here, so a client that follows it pays again.
    return response.writeHead(status, { location: "/refunds" }).end(JSON.stringify({ id }));
  }

  const server = createServer((request, response) => void handle(request, response).catch(() => response.destroy()));
  server.keepAliveTimeout = 0; // closing an idle connection could race with a request
  await once(server.listen(port, "127.0.0.1"), "listening");
  const requestsFor = (order: string) => requests.filter((refund) => refund.order === order);
  return {
    url: `http://127.0.0.1:${(server.address() as { port: number }).port}`,
    faults,
    requestsFor,
    refundsOf: (order: string) => paid.filter((refund) => refund.order === order),
    wasLookedUp: (order: string) => requestsFor(order).some(({ reference }) => lookups.includes(reference)),
    /** Pays this order's refunds, but responds only after the returned function is called. */
    hold(order: string): () => void {
      const { promise, resolve } = Promise.withResolvers<void>();
      faults.set(order, { until: promise });
      return resolve;
    },
    close: () => void server.close().closeAllConnections(),
  };
}
