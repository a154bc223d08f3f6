/** A mock bank that accepts no idempotency key: every request that it executes is another transfer. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { onTestFinished } from "vitest";

export interface Order {
  readonly iban: string;
  readonly cents: number;
  readonly reference: string;
}

export interface Transfer extends Order {
  readonly id: string;
  status: "paid" | "rejected" | "returned";
}

/** `silent` executes the order and never responds, `lost` does neither, and `rejected` responds with that status. */
export type Fate = "paid" | "rejected" | "silent" | "lost";

/** `decide` is called for each order, so a test can also kill its sender there. */
export async function openBank(decide: (order: Order) => Fate) {
  const transfers: Transfer[] = [];
  const server = createServer(async (request, response) => {
    if (request.method === "GET") {
      const wanted = new URL(request.url ?? "", "http://localhost").searchParams.get("reference");
      response.end(JSON.stringify(transfers.filter(({ reference }) => reference === wanted)));
      return;
    }
    const order = (await json(request)) as Order;
    const fate = decide(order);
    if (fate === "lost") return;
    transfers.push({ ...order, id: `tr_${transfers.length + 1}`, status: fate === "rejected" ? fate : "paid" });
    if (fate !== "silent") response.end(JSON.stringify(transfers.at(-1)));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, transfers };
}
