/** Stops `onceward copy` part of the way through. */
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { expect, onTestFinished } from "vitest";
import { MAIN } from "../support/program.ts";
import { spawnSidecar } from "../support/sidecar.ts";
import { folder, POLL } from "./lab.ts";

/** Forwards to a Redis, and stalls once `limit` bytes have passed in both directions. */
export async function throttle(socket: string, limit: number) {
  const path = `${folder()}/redis.sock`;
  const valve = { url: `redis+unix://${path}`, limit, bytes: 0, cut: () => {} };
  const server = createServer((client) => {
    const upstream = connect(socket);
    valve.cut = () => void client.destroy();
    for (const [from, to] of [
      [client, upstream],
      [upstream, client],
    ] as const) {
      from.on("error", () => {}).on("close", () => to.destroy());
      from.on("data", (data: Buffer) => {
        valve.bytes += data.length;
        if (valve.bytes <= valve.limit) to.write(data);
      });
    }
  }).listen(path);
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return valve;
}

/** Forwards to a Redis, but holds the first request that contains `text` until `release` is called. */
export async function holdAt(socket: string, text: string) {
  const path = `${folder()}/redis.sock`;
  const [held, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  async function* hold(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      if (chunk.includes(text)) {
        held.resolve();
        await released.promise;
      }
      yield chunk;
    }
  }
  const server = createServer((client) => pipeline(client, hold, connect(socket), client, () => {})).listen(path);
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return { url: `redis+unix://${path}`, held: held.promise, release: () => released.resolve() };
}

export async function stalledCopy(from: string, to: string, valve: { bytes: number; limit: number }) {
  const child = spawnSidecar({}, [process.execPath, MAIN, "copy", from, to, "--finish"]);
  onTestFinished(() => child.signal("SIGKILL"));
  await expect.poll(() => valve.bytes, POLL).toBeGreaterThan(valve.limit);
  return child;
}

export async function killedCopy(from: string, to: string, valve: { bytes: number; limit: number }): Promise<void> {
  const child = await stalledCopy(from, to, valve);
  child.signal("SIGKILL");
  await child.exited;
  Object.assign(valve, { bytes: 0, limit: Infinity });
}
