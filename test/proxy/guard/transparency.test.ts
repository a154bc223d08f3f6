/** Sends generated exchanges to one upstream, directly and through the guard, and compares what both ends see. */
import { createCipheriv, createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import * as fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { inPairs } from "../../../src/proxy/http/headers.ts";
import { openGuarded } from "../../support/guarded.ts";
import { SEED } from "../../support/seeded.ts";
import { encode, exchange, type Header, type Message, rawUpstream, writePieces } from "../raw-http.ts";

const KIB = 1024;
const STORED_MAX = 256 * KIB;
/** Each size at which the proxy changes its method, and one byte more. */
const SIZES = [0, 16 * KIB, 64 * KIB, STORED_MAX, 1024 * KIB].flatMap((size) => [size, size + 1]);
/** More than the kernel buffers, so that the upload is still running when an early response arrives. */
const LARGE = 6 * 1024 * KIB;
const NOISE = createCipheriv("aes-128-ctr", Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(LARGE + KIB));

/** The headers that docs/reference/guard.md names as changed. */
const CHANGED = /^(connection|keep-alive|transfer-encoding|content-length|onceward-(attempt|fencing-token))$/i;
const NOT_REPLAYED = /^(set-cookie|date|idempotent-replayed|x-should-retry)$/;

const utf8 = (text: string) => Buffer.from(text).toString("latin1");
const share = fc.integer({ min: 0, max: 1000 }).map((n) => n / 1000);
const visibleByte = fc.oneof(fc.integer({ min: 0x21, max: 0x7e }), fc.integer({ min: 0x80, max: 0xff }));
const header: fc.Arbitrary<Header> = fc.tuple(
  fc.constantFrom("Content-Disposition", "content-disposition", "X-Forwarded-For", "X-Note", "x-NOTE", "Set-Cookie"),
  fc.oneof(
    fc.constantFrom(utf8('attachment; filename="Báo cáo tháng một.pdf"'), utf8("café.pdf"), "caf\xe9", ""),
    fc.array(visibleByte, { maxLength: 12 }).map((bytes) => String.fromCharCode(...bytes)),
  ),
);
const splits = fc.array(share, { maxLength: 3 });

function parts(size: fc.Arbitrary<number>, ...framings: Message["framing"][]) {
  return fc.record({
    headers: fc.array(header, { minLength: 1, maxLength: 5 }),
    body: fc.record({ size, from: fc.nat(KIB) }),
    framing: fc.constantFrom(...framings),
    framingAt: share,
    splits,
  });
}

/**
 * When the upstream responds. An early one may then close, never read the upload, or read it after all. A stream
 * withholds its body until the client has the headers.
 */
type Timing = "usual" | "stream" | "events" | "early, closes" | "early, stalls" | "early, reads";

function exchanges(request: fc.Arbitrary<number>, response: fc.Arbitrary<number>, ...timings: Timing[]) {
  const isEarly = timings.some((timing) => timing.startsWith("early"));
  return fc.record({
    request: parts(request, "length", "chunked"),
    retry: fc.record({ framing: fc.constantFrom("length", "chunked"), splits }),
    response: isEarly ? parts(response, "length", "chunked") : parts(response, "length", "chunked", "close"),
    timing: fc.constantFrom(...timings),
    expectsContinue: fc.boolean(),
    changeAt: fc.oneof(fc.constantFrom(0, 1), share),
  });
}
type Generated = ReturnType<typeof exchanges> extends fc.Arbitrary<infer One> ? One : never;

function build(line: string, own: readonly Header[], { body, headers, ...rest }: Generated["response"]): Message {
  return { ...rest, line, headers: [...own, ...headers], body: NOISE.subarray(body.from, body.from + body.size) };
}

const digest = (body: Buffer) => `${body.length} bytes, ${createHash("sha256").update(body).digest("hex")}`;
const unchanged = (rawHeaders: readonly string[]) => inPairs(rawHeaders).filter(([name]) => !CHANGED.test(name));

/** A replay has its names in lower case, and keeps only the order of the values of each name. */
function replayed(headers: readonly Header[]) {
  const lower = headers.map(([name, value]) => [name.toLowerCase(), value] as const);
  return lower.filter(([name]) => !NOT_REPLAYED.test(name)).sort(([a], [b]) => a.localeCompare(b));
}

async function openLab() {
  let respond = async (_: IncomingMessage) => {};
  const upstream = await rawUpstream((request) => respond(request));
  const guard = await openGuarded(upstream.address);
  onTestFinished(() => guard.close());

  /** Returns what the client and the upstream have seen. */
  async function send(to: "upstream" | "guard", request: Message, response: Message, timing: Timing) {
    const seen: Promise<object>[] = [];
    const hasHeaders = Promise.withResolvers<void>();
    const readsUpload = timing !== "early, closes" && timing !== "early, stalls";
    respond = async (incoming) => {
      const { method, url, rawHeaders, socket } = incoming;
      const body = readsUpload ? buffer(incoming).then(digest, String) : Promise.resolve("not read");
      seen.push(body.then((read) => ({ method, url, headers: unchanged(rawHeaders), body: read })));
      if (!timing.startsWith("early")) await body;
      const [head, ...pieces] = encode(response);
      if (timing === "stream" || timing === "events") {
        socket.write(head);
        await hasHeaders.promise;
      } else pieces[0] = Buffer.concat([head, ...pieces.slice(0, 1)]);
      await writePieces(socket, pieces);
      if (timing === "early, closes") socket.destroy();
      else if (response.framing === "close") socket.end();
    };
    const pieces = encode(request);
    // This client could not finish an upload that nobody reads.
    const sent = to === "upstream" && !readsUpload ? pieces.slice(0, 1) : pieces;
    const { address } = to === "guard" ? guard : upstream;
    const { status, reason, rawHeaders, headers, body } = await exchange(address, sent, hasHeaders.resolve);
    const client = { status, reason, headers: unchanged(rawHeaders), length: headers["content-length"] };
    return { client: { ...client, body: digest(body) }, upstream: await Promise.all(seen) };
  }

  let keys = 0;
  return async ({ timing, expectsContinue, changeAt, ...generated }: Generated) => {
    const status = timing === "early, closes" || timing === "early, stalls" ? "413 Too Large" : "201 Created";
    const type: Header = ["Content-Type", timing === "events" ? "text/event-stream" : "application/pdf"];
    const response = build(`HTTP/1.1 ${status}`, [type], generated.response);
    const requestWith = (...own: Header[]) =>
      build(
        "POST /files/a%20b?x=1 HTTP/1.1",
        [["Host", "shop"], ["Authorization", "alice"], ...own],
        generated.request,
      );

    const plain =
      generated.request.body.size > 0 && expectsContinue ? requestWith(["Expect", "100-continue"]) : requestWith();
    expect(await send("guard", plain, response, timing)).toEqual(await send("upstream", plain, response, timing));

    const keyed = requestWith(["Idempotency-Key", `key-${keys++}`]);
    const direct = await send("upstream", keyed, response, timing);
    expect(await send("guard", keyed, response, timing)).toEqual(direct);

    const retry = await send("guard", { ...keyed, ...generated.retry }, response, timing);
    expect(retry.upstream).toEqual([]);
    if (timing === "events" || response.body.length > STORED_MAX) expect(retry.client.status).toBe(409);
    else {
      expect(retry.client).toMatchObject({ status: direct.client.status, body: direct.client.body });
      expect(replayed(retry.client.headers)).toEqual(replayed(direct.client.headers));
    }

    const body = Buffer.from(keyed.body.length === 0 ? [0] : keyed.body);
    const at = Math.floor(changeAt * (body.length - 1));
    body.writeUInt8(body.readUInt8(at) ^ 1, at);
    const changed = await send("guard", { ...keyed, body }, response, timing);
    expect(changed).toMatchObject({ client: { status: 422 }, upstream: [] });
  };
}

const RUNS = Number(process.env.TRANSPARENCY_RUNS ?? 3);
const small = fc.nat(200);

async function check(salt: number, arbitrary: fc.Arbitrary<Generated>): Promise<void> {
  await fc.assert(fc.property(arbitrary, await openLab()), {
    seed: SEED + salt,
    numRuns: RUNS,
    endOnFailure: true,
  });
}

it.each(SIZES)("a request of %i bytes passes unchanged, replays, and differs by any byte", (size) =>
  check(size, exchanges(fc.constant(size), small, "usual", "early, reads")),
);

it.each(SIZES)("a response of %i bytes passes unchanged, also as a stream", (size) =>
  check(size, exchanges(small, fc.constant(size), "usual", "usual", "stream", "events")),
);

it.each<Timing>(["early, closes", "early, stalls", "early, reads"])(
  "a response during a large upload passes: %s",
  (timing) => check(timing.length, exchanges(fc.constant(LARGE), small, timing)),
);
