/** No exception of one request may reach the process. Vitest fails the run on an uncaught one. */
import { ServerResponse } from "node:http";
import { buffer } from "node:stream/consumers";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { openGuarded } from "../../support/guarded.ts";
import { encode, exchange, type Header, type Message, message, rawUpstream, writePieces } from "../raw-http.ts";

afterEach(() => void vi.restoreAllMocks());

const PLAIN: Header[] = [
  ["Host", "shop"],
  ["Authorization", "alice"],
];
const KEYED: Header[] = [...PLAIN, ["Idempotency-Key", "k"]];
const post = (headers: readonly Header[]) => encode(message("POST / HTTP/1.1", { headers }));

const SHAPES: Record<string, Partial<Message>> = {
  "one piece": {},
  "several pieces": { splits: [0.3, 0.6] },
  chunks: { splits: [0.3, 0.6], framing: "chunked" },
};
const CASES = Object.keys(SHAPES).flatMap((shape) =>
  (["writeHead", "write", "end"] as const).map((method) => ({ shape, method })),
);

it.each(CASES.filter(({ shape, method }) => shape !== "one piece" || method !== "write"))(
  "an exception in $method of a response in $shape fails only that request, whose response is still stored",
  async ({ shape, method }) => {
    let executed = 0;
    const upstream = await rawUpstream(async (request) => {
      executed++;
      await buffer(request);
      const pieces = encode(message("HTTP/1.1 201 Created", { body: Buffer.from("a receipt"), ...SHAPES[shape] }));
      // The proxy may close this connection first.
      await writePieces(request.socket, shape === "one piece" ? [Buffer.concat(pieces)] : pieces).catch(() => {});
    });
    const guard = await openGuarded(upstream.address);
    onTestFinished(() => guard.close());
    const broken = vi.spyOn(ServerResponse.prototype, method).mockImplementation(() => {
      throw new Error("cannot be written");
    });
    for (const headers of [PLAIN, KEYED]) {
      await expect(exchange(guard.address, post(headers))).rejects.toMatchObject({ code: "ECONNRESET" });
    }
    broken.mockRestore();
    const retry = await exchange(guard.address, post(KEYED));
    expect([retry.status, String(retry.body), executed]).toEqual([201, "a receipt", 2]);
    expect(guard.warnings).toEqual([expect.stringContaining("cannot be written")]);
  },
);

it("a WebSocket handshake that cannot be forwarded gets an error", async () => {
  const upstream = await rawUpstream(({ socket }) => socket.destroy());
  const guard = await openGuarded(upstream.address);
  onTestFinished(() => guard.close());
  const statusWith = async (...more: Header[]) => {
    const headers: Header[] = [...PLAIN, ["Connection", "Upgrade"], ["Upgrade", "websocket"], ...more];
    return (await exchange(guard.address, encode(message("GET / HTTP/1.1", { headers })))).status;
  };
  // Node's client throws on `Trailer` without a chunked body.
  expect([await statusWith(["Trailer", "X-Sum"]), await statusWith()]).toEqual([400, 502]);
});
