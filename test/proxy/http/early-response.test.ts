/** Webhooks and inbox deliveries get the response of a server that rejects a large body without reading it. */
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";
import type { TargetSettings } from "../../../src/config/target.ts";
import { send } from "../../../src/proxy/http/send.ts";
import { Upstream } from "../../../src/proxy/http/upstream.ts";
import { Endpoint } from "../../../src/proxy/inbox/endpoint.ts";
import { CERTIFICATE, KEY } from "../../support/certificates.ts";
import { rawUpstream } from "../raw-http.ts";

const body = Buffer.alloc(8 * 1024 * 1024);
const REJECTION = "HTTP/1.1 413 Too Large\r\nContent-Length: 2\r\n\r\nno";
const SERVERS = {
  closes: ({ socket }: IncomingMessage) => socket.write(REJECTION, () => socket.destroy()),
  "keeps the connection open": ({ socket }: IncomingMessage) => socket.write(REJECTION),
};

async function deliver(url: string, ca?: string) {
  const endpoint = new Endpoint({ url, timeout: 60_000 } as unknown as TargetSettings, "");
  onTestFinished(() => endpoint.close());
  const headers = ["Host", "shop", "Content-Length", String(body.length)];
  return endpoint.send({ method: "POST", path: "/", headers, body, ...(ca && { tls: { ca } }) }, () => {});
}

describe.each(Object.entries(SERVERS))("a server that responds early and %s", (_, respond) => {
  it("has its response returned to a webhook's sender, also on the next request", async () => {
    const upstream = new Upstream((await rawUpstream(respond)).address);
    onTestFinished(() => upstream.close());
    for (const path of ["/first", "/second"]) {
      const response = await send(upstream, { method: "POST", path, headers: [] }, { body, responseBytesMax: 100 });
      expect(response).toMatchObject({ status: 413, body: Buffer.from("no"), complete: true });
    }
  });

  it("has its status recorded for an inbox delivery", async () => {
    const { address } = await rawUpstream(respond);
    expect(await deliver(`http://${address}`)).toMatchObject({ kind: "status", status: 413 });
  });

  it("has its status recorded for an inbox delivery over TLS", async () => {
    const server = createServer({ cert: CERTIFICATE, key: KEY }, respond).listen(0, "127.0.0.1");
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, "listening");
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    expect(await deliver(url, CERTIFICATE)).toMatchObject({ kind: "status", status: 413 });
  });
});
