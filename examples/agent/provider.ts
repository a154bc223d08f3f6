/** A stand-in for a payment provider, on PORT. It deduplicates nothing, and refuses more than 100,000 cents. */
import { createServer } from "node:http";
import { json } from "node:stream/consumers";

const CENTS_MAX = 100_000;
const port = Number(process.env.PORT ?? 8090);
const refunds: { id: string; reference: string }[] = [];

function pay({ order, cents, reference }: { order: string; cents: number; reference: string }) {
  const id = `re_${refunds.length + 1}`;
  refunds.push({ id, reference });
  console.log(`${id}: refunded ${cents} cents of ${order}`);
  return { id };
}

createServer((request, response) => {
  const reply = (status: number, body: unknown) => response.writeHead(status).end(JSON.stringify(body));
  if (request.method === "POST") {
    (json(request) as Promise<Parameters<typeof pay>[0]>)
      .then((refund) => (refund.cents > CENTS_MAX ? reply(402, {}) : reply(200, pay(refund))))
      .catch(() => reply(400, {}));
  } else {
    const reference = new URLSearchParams(request.url?.split("?")[1]).get("reference");
    const found = refunds.filter((refund) => refund.reference === reference);
    reply(200, found);
  }
}).listen(port, "127.0.0.1", () => console.log(`listening on http://127.0.0.1:${port}`));
