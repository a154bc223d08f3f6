/** Imitates the proxy of a managed Redis, which keeps its clients' connections open when the master is replaced. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { onTestFinished } from "vitest";
import type { RedisServer } from "./redis-server.ts";

/** It is closed after the test. Like such proxies, it has no CLUSTER command, so that a cluster URL reaches it too. */
export async function failoverProxy(first: RedisServer) {
  let master = first;
  let connections = 0;
  const upstreams = new Map<Socket, Socket>();
  const link = (client: Socket) => {
    const upstream = connect(master.socket).on("error", () => client.destroy());
    upstreams.set(client, upstream);
    upstream.on("data", (data) => client.write(proxy.rewriteResponse(data.toString("latin1")), "latin1"));
  };
  const server = createServer({ noDelay: true }, (client) => {
    connections += 1;
    link(client);
    client.on("error", () => {}); // "close" follows
    client.on("close", () => {
      upstreams.get(client)?.destroy();
      upstreams.delete(client);
    });
    client.on("data", (data) => {
      const text = data.toString("latin1").replaceAll("\r\ncluster\r\n", "\r\nunknown\r\n");
      proxy.onRequest(text);
      upstreams.get(client)?.write(text, "latin1");
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    proxy.disconnect();
    server.close();
  });
  const proxy = {
    url: (scheme: string) => `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`,
    connections: () => connections,
    /** Called before bytes are forwarded to the master. */
    onRequest: (_text: string) => {},
    rewriteResponse: (text: string) => text,
    disconnect(): void {
      for (const client of upstreams.keys()) client.destroy();
    },
    /** Sends all further commands to this server, once the old one has responded to those that it has received. */
    switchTo(next: RedisServer): void {
      master = next;
      for (const [client, old] of upstreams) {
        client.pause();
        old.end().once("close", () => client.destroyed || link(client.resume()));
      }
    },
  };
  return proxy;
}
