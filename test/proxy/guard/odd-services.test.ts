import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { afterEach, beforeEach, expect, it } from "vitest";
import { wasSent } from "../../../src/proxy/http/send.ts";
import { type Guarded, openGuarded } from "../../support/guarded.ts";

let service: Server;
let guard: Guarded;
/** What the service answers, in pieces; each but the first is sent when the one before it has reached the caller. */
let pieces: readonly string[];
let connections: Socket[];
beforeEach(async () => {
  connections = [];
  service = createServer((socket) => {
    connections.push(socket.on("error", () => {}));
    socket.on("data", () => void socket.write(pieces[0] ?? ""));
  }).listen(0, "127.0.0.1");
  await once(service, "listening");
  guard = await openGuarded(`127.0.0.1:${(service.address() as AddressInfo).port}`);
});
afterEach(async () => {
  await guard.close();
  for (const socket of connections) socket.destroy();
  service.close();
});

/** What a caller gets that closes the connection afterwards, as proxies of HTTP/1.0 do. */
async function ask(version: string, headers: string): Promise<string> {
  const caller = connect(Number(guard.address.split(":")[1]), "127.0.0.1");
  const sent = ["Host: x", "Authorization: alice", "Connection: close", "Content-Length: 1"];
  caller.write(`POST / HTTP/${version}\r\n${sent.join("\r\n")}\r\n${headers}\r\nx`);
  caller.once("data", () => void connections[0]?.write(pieces.slice(1).join("")));
  return text(caller);
}

const GUARDED = "Idempotency-Key: k\r\n";
const CHUNKED = ["HTTP/1.1 200 OK\r\nTrailer: X-Sum\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n", "0\r\n\r\n"];

it.each([
  ["trailers, though its caller speaks HTTP/1.0", "1.0", CHUNKED],
  [
    "trailers behind a body with a length",
    "1.1",
    ["HTTP/1.1 200 OK\r\nTrailer: X-Sum\r\nContent-Length: 3\r\n\r\nabc"],
  ],
  ["a reason that cannot be written", "1.1", ["HTTP/1.1 200 O\x01K\r\nContent-Length: 3\r\n\r\na", "bc"]],
])("the answer of a service reaches the caller that announces %s", async (_, version, answer) => {
  pieces = answer;
  for (const headers of ["", GUARDED, GUARDED]) expect(await ask(version, headers)).toMatch(/^HTTP\/1.1 200 .*abc$/s);
});

it("a service that changes the protocol unasked has given no answer", async () => {
  pieces = ["HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n"];
  for (const headers of ["", GUARDED]) expect(await ask("1.1", headers)).toContain("#service-broke-off");
});

it("a request without a key is not called retryable after an invalid response", async () => {
  pieces = ["HTTP/1.1 201 Created\r\nX-Name: a\x01b\r\nContent-Length: 0\r\n\r\n"];
  expect(await ask("1.1", "")).toMatch(/^HTTP\/1.1 502 .*#service-broke-off.*"retryable":false/s);
});

it("a request has not been sent where no connection came about", () => {
  const failed = (syscall: string) => Object.assign(new Error("too late"), { code: "ETIMEDOUT", syscall });
  expect([wasSent(failed("connect")), wasSent(failed("read"))]).toEqual([false, true]);
  const both = (...all: Error[]) => Object.assign(new AggregateError(all), { code: "ETIMEDOUT" });
  expect(wasSent(both(failed("connect"), failed("connect")))).toBe(false);
});
