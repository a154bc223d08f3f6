import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { type ClientRequest, createServer, type IncomingMessage, request, type Server } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { text } from "node:stream/consumers";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { eventually } from "../../support/eventually.ts";
import { type Guarded, openGuarded } from "../../support/guarded.ts";

/** Longest that something is waited for, ms. */
const BOUND = { timeout: 20_000 };
const MIB = 1024 * 1024;

let service: Server;
let guard: Guarded;
beforeEach(async () => {
  service = createServer().listen(0, "127.0.0.1");
  await once(service, "listening");
  guard = await openGuarded(`127.0.0.1:${(service.address() as AddressInfo).port}`);
});
afterEach(async () => {
  await guard.close();
  service.closeAllConnections();
  service.close();
});

const open = (method: string, path: string, headers: readonly string[] = []): ClientRequest => {
  const [host = "", port = ""] = guard.address.split(":");
  return request({ host, port, method, path, headers: ["Host", "shop.example", ...headers], agent: false });
};
const answered = async (sent: ClientRequest): Promise<IncomingMessage> => (await once(sent, "response"))[0];
const digest = async (body: AsyncIterable<Buffer>) => {
  const hash = createHash("sha256");
  for await (const piece of body) hash.update(piece);
  return hash.digest("hex");
};

/** Headers of the connection from the listener to the caller. */
const OWN = ["Connection", "close"];

describe("a request that is not guarded", () => {
  it("reaches the service with its headers as they are, and so does the answer the caller", async () => {
    const sent = ["X-Twice", "1", "x-Twice", "2", "Accept-Encoding", "br;q=0.5", "X-Name", "\xe9\xff", "X-Empty", ""];
    const answer = [
      "Set-Cookie",
      "a=1",
      "Set-Cookie",
      "b=2",
      "X-Name",
      "\xe9",
      "Date",
      "yesterday",
      "Content-Length",
      "2",
    ];
    let seen: readonly string[] = [];
    service.on("request", (incoming, response) => {
      seen = incoming.rawHeaders;
      response.writeHead(299, "Quite Good", answer).end(Buffer.from("ok"));
    });
    const call = open("DELETE", "/a//b/../c;d?e=%2f&e", sent);
    call.end();
    const got = await answered(call);
    expect(seen.slice(0, 2 + sent.length)).toEqual(["Host", "shop.example", ...sent]);
    expect([got.statusCode, got.statusMessage, got.rawHeaders, await text(got)]).toEqual([
      ...[299, "Quite Good", [...answer, ...OWN], "ok"],
    ]);
  });

  it.each([0, 50 * MIB])("has a body of %i bytes carried both ways, with a length or in chunks", async (size) => {
    const body = randomBytes(size);
    const expected = createHash("sha256").update(body).digest("hex");
    service.on("request", async (incoming, response) => {
      const seen = await digest(incoming);
      const { "content-length": length, "transfer-encoding": coding } = incoming.headers;
      response.writeHead(200, ["X-Digest", seen, "X-Length", length ?? "", "X-Coding", coding ?? ""]).end(body);
    });
    for (const framing of [
      ["Content-Length", String(size)],
      ["Transfer-Encoding", "chunked"],
    ]) {
      const call = open("POST", "/upload", framing);
      call.end(body);
      const got = await answered(call);
      const wanted = framing[0] === "Content-Length" ? { "x-length": framing[1] } : { "x-coding": "chunked" };
      expect(got.headers).toMatchObject({ "x-digest": expected, ...wanted });
      expect(await digest(got)).toBe(expected);
    }
  });

  it.each([
    ["HEAD", 200, ["Content-Length", "1234"]],
    ["GET", 204, []],
    ["GET", 304, ["ETag", '"a"', "Content-Length", "1234"]],
  ])("gets the answer without a body: %s, %i", async (method, status, headers) => {
    service.on("request", (_, response) => {
      response.sendDate = false;
      response.writeHead(status, headers).end();
    });
    const call = open(method, "/");
    call.end();
    const got = await answered(call);
    expect([got.statusCode, got.rawHeaders, await text(got)]).toEqual([status, [...headers, ...OWN], ""]);
  });

  it("has its trailers carried both ways, and hints before the answer", async () => {
    service.on("request", async (incoming, response) => {
      response.writeEarlyHints({ link: "</a.css>; rel=preload" });
      await text(incoming);
      response.writeHead(200, { Trailer: "X-Sum" }).write("a");
      response.addTrailers({ "X-Sum": `${incoming.trailers["x-sum"]} back` });
      response.end();
    });
    const call = open("POST", "/", ["Transfer-Encoding", "chunked", "Trailer", "X-Sum"]);
    const hints: number[] = [];
    call.on("information", ({ statusCode }) => hints.push(statusCode));
    call.write("a");
    call.addTrailers([["X-Sum", "7"]]);
    call.end();
    const got = await answered(call);
    await text(got);
    expect([hints, got.trailers]).toEqual([[103], { "x-sum": "7 back" }]);
  });

  it("asks the service whether to send its body, where it asks", async () => {
    service.on("checkContinue", (incoming, response) => {
      if (incoming.url === "/no") response.writeHead(417).end();
      else {
        response.writeContinue();
        void text(incoming).then((body) => response.end(body));
      }
    });
    const headers = ["Expect", "100-continue", "Content-Length", "1"];
    const welcome = open("PUT", "/yes", headers);
    await once(welcome, "continue");
    welcome.end("a");
    expect(await text(await answered(welcome))).toBe("a");
    const refused = open("PUT", "/no", headers);
    refused.flushHeaders();
    expect((await answered(refused)).statusCode).toBe(417);
    refused.destroy();
  });

  it("gets events as they come, and the service hears when their reader leaves", async () => {
    const closed = vi.fn();
    service.on("request", (_, response) => {
      response.writeHead(200, { "content-type": "text/event-stream" }).write("data: 1\n\n");
      response.once("close", closed);
    });
    const call = open("GET", "/events");
    call.end();
    const got = await answered(call);
    expect(String((await once(got, "data"))[0])).toBe("data: 1\n\n");
    call.destroy();
    await eventually(() => closed.mock.calls.length === 1, BOUND);
  });

  it("goes on in the service when its caller leaves, if it may change something", async () => {
    const [seen, closed] = [vi.fn(), vi.fn()];
    service.on("request", (incoming, response) => {
      incoming.resume().once("end", () => {
        response.once("close", () => closed(response.writableFinished));
        seen(response);
      });
    });
    const call = open("POST", "/orders", ["Content-Length", "1"]);
    call.on("error", () => {});
    call.end("a");
    await eventually(() => seen.mock.calls.length === 1, BOUND);
    call.destroy();
    await new Promise((resolve) => setTimeout(resolve, 100));
    seen.mock.calls[0]?.[0].end("done");
    await eventually(() => closed.mock.calls.length === 1, BOUND);
    expect(closed).toHaveBeenCalledWith(true);
  });

  it("may change the protocol of its connection, but not to HTTP/2", async () => {
    service.on("upgrade", (_, socket) => {
      socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n");
      socket.pipe(socket);
    });
    service.on("request", (incoming, response) => response.end(`${incoming.headers.upgrade}`));
    const call = open("GET", "/chat", ["Connection", "Upgrade", "Upgrade", "echo"]);
    call.end();
    const [answer, socket] = await once(call, "upgrade");
    expect(answer.headers).toMatchObject({ upgrade: "echo" });
    socket.write("hello");
    expect(String((await once(socket, "data"))[0])).toBe("hello");
    socket.destroy();
    const java = open("GET", "/chat", [
      "Connection",
      "Upgrade, HTTP2-Settings",
      "Upgrade",
      "h2c",
      "HTTP2-Settings",
      "AA",
    ]);
    java.end();
    expect(await text(await answered(java))).toBe("undefined");
  });
});

describe("what is no request", () => {
  const HEAD = "POST /charges HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer alice\r\nIdempotency-Key: k\r\n";

  it.each([
    ["two lengths", `${HEAD}Content-Length: 1\r\nContent-Length: 2\r\n\r\nab`, "one Content-Length"],
    [
      "length and chunked",
      `${HEAD}Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
      "Send one of them",
    ],
    ["a bare line feed", `${HEAD}X: a\nContent-Length: 1\r\n\r\na`, "End each line with CR LF"],
    ["a folded header", `${HEAD}X: a\r\n b\r\nContent-Length: 1\r\n\r\na`, "in one line"],
    ["a space before the colon", `${HEAD}X : a\r\nContent-Length: 1\r\n\r\na`, "in one line"],
    ["an unknown coding", `${HEAD}Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n`, "Send one of them"],
    ["TLS", "\x16\x03\x01\x00\x05", "Use http:// instead of https://"],
  ])("is refused with the mend, and never reaches the service: %s", async (_name, sent, mend) => {
    const seen = vi.fn();
    service.on("request", seen);
    const socket = connect(Number(guard.address.split(":")[1]), "127.0.0.1");
    socket.write(sent, "latin1");
    const answer = await text(socket);
    expect(answer).toMatch(/^HTTP\/1\.1 400 Bad Request\r\nContent-Type: application\/problem\+json\r\n/);
    expect(JSON.parse(answer.split("\r\n\r\n")[1] ?? "").detail).toContain(mend);
    expect(seen).not.toHaveBeenCalled();
  });
});
