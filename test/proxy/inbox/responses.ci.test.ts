import { randomBytes } from "node:crypto";
import type { ServerResponse } from "node:http";
import { brotliCompressSync, deflateSync, gzipSync, zstdCompressSync } from "node:zlib";
import { expect, it } from "vitest";
import { responseText } from "../../../src/proxy/inbox/response-text.ts";
import { getEvent } from "../../../src/service/inbox/get-event.ts";
import { sendNow } from "../../support/webhook-lab.ts";
import { event, eventually, type Lab, onBothStores, openLab, PATH, QUICK, resolve } from "./lab.ts";

/** A delivery that waits for its timeout fails the test. */
const PATIENT = { ...QUICK, timeout: "10m" };
const timed = { startedAt: expect.anything(), durationMs: expect.any(Number) };

async function shown(lab: Lab, key: string) {
  const unset = { eventId: "", stream: "", pageToken: "", reason: "", actor: "", chunk: 0 };
  const request = { ...unset, namespace: lab.namespace, source: PATH, key, withoutPayload: true };
  return (await getEvent(lab.deps, request)).targets?.[0];
}
const attemptsOf = async (lab: Lab, key: string) => (await shown(lab, key))?.lastAttempts ?? [];

function flood(response: ServerResponse): void {
  const write = () => {
    while (!response.destroyed && response.write("x".repeat(65_536)));
  };
  response.on("drain", write);
  write();
}

onBothStores("a target's response", (store) => {
  it.for([
    ["stays open", (response: ServerResponse): void => void response.write("x")],
    ["is endless", flood],
    ["is cut off", (response: ServerResponse): void => void response.write("x", () => response.destroy())],
  ] as const)("counts by its status if its body %s", async ([, send], context) => {
    const lab = await openLab(context, store(), { targets: { upstream: PATIENT } });
    const written: number[] = [];
    lab.upstream.respond = ({ headers }, response) => {
      const { socket } = response;
      socket?.on("close", () => written.push(socket.bytesWritten));
      send(response.writeHead(headers["onceward-attempt"] === "1" ? 422 : 200));
      return undefined;
    };
    await lab.accept(event("a"));
    await lab.settled();
    const response = expect.stringMatching(/^x{1,512}$/);
    expect(await attemptsOf(lab, "a")).toMatchObject([422, 200].map((status) => ({ status, response })));
    await eventually(() => expect(written).toHaveLength(2));
    // The kernel's buffers take a few megabytes.
    expect(Math.max(...written)).toBeLessThan(32_000_000);
  });

  it("keeps the reason of a rejection that comes before a large request is read", async (context) => {
    const lab = await openLab(context, store(), { targets: { upstream: { ...PATIENT, max_attempts: 1 } } });
    lab.upstream.server.removeAllListeners("request").on("request", (_, response) => {
      response.writeHead(413).write("at most 1 MB");
    });
    await lab.accept(sendNow("github", "x".repeat(8_000_000), "a"));
    await lab.settled({ dead: 1 });
    expect(await attemptsOf(lab, "a")).toMatchObject([{ status: 413, response: "at most 1 MB" }]);
  });

  it("is listed for each attempt, across a redrive, on one connection, and never logged", async (context) => {
    const lab = await openLab(context, store(), { targets: { upstream: { ...PATIENT, max_attempts: 10 } } });
    const sockets = new Set<unknown>();
    const reason = "private ".repeat(100);
    lab.upstream.respond = async (_, response) => {
      sockets.add(response.socket);
      if (lab.upstream.received.length <= 10) return void response.writeHead(422).end(reason);
      await new Promise((resolve) => setTimeout(resolve, 110));
      return void response.writeHead(202).end("private, thanks");
    };
    await lab.accept(event("a"));
    await lab.settled({ dead: 1 });
    const failures = [3, 4, 5, 6, 7, 8, 9, 10].map((number) => ({
      ...{ ...timed, number, outcome: "FAILED", status: 422, error: "the target returned 422" },
      response: reason.slice(0, number === 10 ? 512 : 98),
    }));
    expect(await attemptsOf(lab, "a")).toEqual(failures);
    const redrivenAt = Date.now();
    await resolve(lab, lab.address("a"), "retry");
    await lab.settled();
    const attempts = await attemptsOf(lab, "a");
    const delivered = { ...timed, number: 1, outcome: "DELIVERED", status: 202, response: "private, thanks" };
    expect(attempts).toEqual([...failures, delivered]);
    const { startedAt, durationMs } = attempts.at(-1) ?? {};
    expect(Number(startedAt?.seconds) * 1000 + Number(startedAt?.nanos) / 1e6).toBeGreaterThanOrEqual(redrivenAt);
    expect(durationMs).toBeGreaterThanOrEqual(100);
    expect(sockets.size).toBeLessThan(5);
    expect(JSON.stringify(lab.logged)).toContain("the target returned 422");
    expect(JSON.stringify(lab.logged)).not.toContain("private");
  });

  it("is missing from an attempt that is running, was disconnected or could not connect", async (context) => {
    const lab = await openLab(context, store(), { targets: { upstream: PATIENT } });
    lab.upstream.respond = () => undefined;
    await lab.accept(event("a"));
    await eventually(() => expect(lab.upstream.ids()).toEqual(["a"]));
    expect(await attemptsOf(lab, "a")).toEqual([{ number: 1, outcome: "SENDING", startedAt: expect.anything() }]);
    lab.upstream.server.close().closeAllConnections();
    await eventually(async () =>
      expect(await attemptsOf(lab, "a")).toMatchObject([
        { ...timed, number: 1, outcome: "FAILED", status: 0, error: expect.stringMatching(/^no response/) },
        { ...timed, outcome: "NOT_SENT", error: expect.stringContaining("ECONNREFUSED") },
      ]),
    );
  });
});

const TEXT = Buffer.from('{\n  "error": "café"\n}\n');
const LINE = '{ "error": "café" }';
const encoded = (encoding: string) => ({ "content-encoding": encoding });
const LONG = Buffer.concat([Buffer.alloc(5000, "a"), randomBytes(5000)]);

it.for([
  ["UTF-8", TEXT, {}, LINE],
  ["a declared charset", Buffer.from("café", "utf16le"), { "content-type": 'text/plain; charset="UTF-16LE"' }, "café"],
  ["an unknown charset", TEXT, { "content-type": "text/plain; charset=none" }, LINE],
  ["undeclared Latin-1", Buffer.from("un café", "latin1"), {}, "un caf\ufffd"],
  ["binary data", Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)), {}, "(binary data)"],
  ["gzip", gzipSync(TEXT), encoded("GZIP"), LINE],
  ["deflate", deflateSync(TEXT), encoded("deflate"), LINE],
  ["Brotli", brotliCompressSync(TEXT), encoded("br"), LINE],
  ["zstd", zstdCompressSync(TEXT), encoded("zstd"), LINE],
  ["truncated gzip", gzipSync(LONG).subarray(0, 1000), encoded("gzip"), "a".repeat(4096)],
  ["highly compressed data", gzipSync(Buffer.alloc(20_000_000, "a")), encoded("gzip"), "a".repeat(4096)],
  ["corrupt gzip", TEXT, encoded("gzip"), "(compressed data)"],
  ["an unknown encoding", TEXT, encoded("constructor"), "(compressed data)"],
] as const)("turns %s into one line of text", async ([, body, headers, text]) => {
  expect(await responseText(body, headers)).toBe(text);
});
