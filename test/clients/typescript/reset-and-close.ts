/** Closes the client while Node reports that a peer has reset one of its calls, and another call has unsent data. */
import { once } from "node:events";
import { createServer, type ServerHttp2Session } from "node:http2";
import type { AddressInfo } from "node:net";
import { openOnceward } from "../../../clients/typescript/src/index.ts";

const server = createServer({ settings: { initialWindowSize: 10 } });
await once(server.listen(0, "127.0.0.1"), "listening");
const client = openOnceward({ address: `127.0.0.1:${(server.address() as AddressInfo).port}`, timeoutMs: 60_000 });
const address = { key: "k".repeat(200) };
const call = () => client.call("IdempotencyService/Get", { address }, { retry: false }).catch(() => client.close());

let streams = 0;
server.on("session", (session) => session.on("error", () => {}));
server.on("stream", (stream) => {
  stream.on("error", () => {});
  if (++streams !== 2) return;
  const session = stream.session as ServerHttp2Session;
  setTimeout(() => {
    session.settings({ initialWindowSize: 65_535 });
    session.destroy();
    calls.push(call());
  }, 50);
});
const calls = [call(), call()];
await Promise.all(calls);
await Promise.all(calls);
server.close();
console.log("closed");
