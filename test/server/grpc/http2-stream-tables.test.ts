import { once } from "node:events";
import { type ClientHttp2Stream, connect, createServer, type ServerHttp2Session } from "node:http2";
import type { AddressInfo } from "node:net";
import { afterEach, describe, expect, it } from "vitest";
import { replaceStreamTables } from "../../../src/server/grpc/http2-stream-tables.ts";

const closing: Array<() => unknown> = [];
afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

/** Starts a server that replaces each session's stream tables, and connects a client. */
async function connected() {
  const server = createServer();
  const sessions: ServerHttp2Session[] = [];
  const replaced: boolean[] = [];
  server.on("session", (session) => {
    replaced.push(replaceStreamTables(session));
    sessions.push(session);
  });
  server.on("sessionError", () => {});
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  closing.push(() => new Promise((done) => server.close(done)));
  const client = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`); // a TCP listener
  client.on("error", () => {});
  closing.push(() => client.destroy());
  await once(client, "connect");
  return { server, client, sessions, replaced };
}

async function bodyOf(stream: ClientHttp2Stream): Promise<string> {
  let body = "";
  for await (const chunk of stream.setEncoding("utf8")) body += chunk;
  return body;
}

// The stream tables are the Map `streams` and the Set `pendingStreams` in the internal state of a Node session.
describe("a Node HTTP/2 session with replaced stream tables", () => {
  it("serves repeated rounds of concurrent streams", async () => {
    const { server, client, replaced } = await connected();
    server.on("stream", (stream, headers) => stream.end(String(headers[":path"])));
    for (let round = 0; round < 5; round++) {
      const paths = Array.from({ length: 50 }, (_, n) => `/${round}/${n}`);
      expect(await Promise.all(paths.map((path) => bodyOf(client.request({ ":path": path }))))).toEqual(paths);
    }
    expect(replaced).toEqual([true]);
  });

  it("destroys its open streams when the session is destroyed or its socket closes", async () => {
    for (const end of ["session", "socket"] as const) {
      const { server, client, sessions } = await connected();
      const closed: Promise<unknown>[] = [];
      const opened = new Promise<void>((resolve) => {
        server.on("stream", (stream) => {
          stream.on("error", () => {});
          closed.push(once(stream, "close"));
          if (closed.length === 3) resolve();
        });
      });
      for (let n = 0; n < 3; n++) client.request({ ":method": "POST" }, { endStream: false }).on("error", () => {});
      await opened;
      if (end === "session") sessions[0]?.destroy();
      else client.destroy();
      expect(await Promise.all(closed)).toHaveLength(3);
    }
  });

  it("closes gracefully after its last stream finishes", async () => {
    const { server, client, sessions } = await connected();
    const held = new Promise<() => void>((resolve) => {
      server.on("stream", (stream) => resolve(() => stream.end("late")));
    });
    const answer = bodyOf(client.request({}));
    const finish = await held;
    const closed = new Promise<void>((resolve) => sessions[0]?.close(resolve));
    finish();
    expect(await answer).toBe("late");
    await closed;
  });

  it("replaceStreamTables returns false if the tables are in use or have an unexpected shape", async () => {
    const otherShape = { [Symbol("state")]: { streams: new Map() }, [Symbol("other")]: null };
    expect(replaceStreamTables(otherShape as unknown as ServerHttp2Session)).toBe(false);
    const inUse = { [Symbol("state")]: { streams: new Map([[1, {}]]), pendingStreams: new Set() } };
    expect(replaceStreamTables(inUse as unknown as ServerHttp2Session)).toBe(false);
  });
});
