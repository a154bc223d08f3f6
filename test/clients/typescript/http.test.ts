import { once } from "node:events";
import { type ClientRequest, createServer, type IncomingMessage, type RequestListener, request } from "node:http";
import type { AddressInfo } from "node:net";
import { DatabaseSync } from "node:sqlite";
import { text } from "node:stream/consumers";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { Fatal, Retryable } from "../../../clients/typescript/src/effect-errors.ts";
import { attemptOf, idempotencyKey } from "../../../clients/typescript/src/express.ts";
import { SCHEMA } from "../../../clients/typescript/src/index.ts";
import { type Lab, openLab } from "./lab.ts";

let lab: Lab;
beforeAll(async () => {
  lab = await openLab();
});
afterAll(() => lab.stop());

const closing: (() => void)[] = [];
afterEach(() => {
  for (const close of closing.splice(0)) close();
});

interface Options {
  readonly required?: boolean;
  readonly ambiguous?: "hold" | "store" | "retry";
}

/** Serves a handler behind the middleware, without a framework. Resolves to the beginning of a request. */
async function serve(handler: RequestListener, options: Options = {}) {
  const userOf = ({ headers }: IncomingMessage) => String(headers.user);
  const guard = idempotencyKey(lab.client, userOf, { waitMs: 0, ...options });
  const errors: unknown[] = [];
  const server = createServer((asked, response) => {
    guard(asked, response, () => handler(asked, response)).catch((error: Error) => {
      errors.push(error.message);
      response.destroy();
    });
  }).listen(0, "127.0.0.1");
  closing.push(
    () => server.closeAllConnections(),
    () => server.close(),
  );
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const begin = (key: string, given: { readonly method?: string; readonly headers?: object } = {}) =>
    request({ port, method: "POST", ...given, headers: { user: "ada", "idempotency-key": key, ...given.headers } });
  return { begin, errors };
}

async function answerTo(asked: ClientRequest): Promise<{ status: number | undefined; headers: object; body: string }> {
  const [response] = (await once(asked, "response")) as [IncomingMessage];
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

describe("a handler of node:http", () => {
  it("reads the body that the middleware has read before, however it comes", async () => {
    const { begin } = await serve(async (asked, response) => {
      response.writeHead(201, ["X-Part", "a", "X-Part", "b"]).end(await text(asked));
    });
    for (const parts of [["one ", "two"], ["x".repeat(200_000)], []]) {
      for (const isReplayed of [undefined, "true"]) {
        const asked = begin(`parts-${parts.length}`);
        for (const part of parts) {
          asked.write(part);
          await new Promise((resolve) => setTimeout(resolve, 5));
        }
        asked.end();
        const { headers, ...answer } = await answerTo(asked);
        expect(answer).toEqual({ status: 201, body: parts.join("") });
        expect(headers).toMatchObject({ "x-part": "a, b" });
        expect(Object(headers)["idempotent-replayed"]).toBe(isReplayed);
      }
    }
  });

  it("sends what it writes at once, and its end once that is stored", async () => {
    const { begin } = await serve((_, response) => {
      response.write("one ");
      response.end("two");
    });
    lab.relay.fate = ({ rpc }) => (rpc === "CompleteBatch" ? "hold" : "pass");
    const asked = begin("written").end();
    const [response] = (await once(asked, "response")) as [IncomingMessage];
    const [first] = await once(response, "data");
    expect(String(first)).toBe("one ");
    await expect.poll(() => lab.relay.held.length).toBe(1);
    expect(response.complete).toBe(false);
    lab.relay.fate = () => "pass";
    lab.relay.held.pop()?.();
    expect(await text(response)).toBe("two");
    expect(await answerTo(begin("written").end())).toMatchObject({ status: 200, body: "one two" });
  });

  it.each([
    ["hold", "409", 1],
    ["store", "500", 1],
    ["retry", "no answer", 2],
  ] as const)("that throws is treated as the setting says: %s", async (ambiguous, then, runs) => {
    let ran = 0;
    const fail = async () => {
      ran++;
      throw new Error("a mistake");
    };
    const { begin, errors } = await serve(fail, { ambiguous });
    const answer = () =>
      answerTo(begin(`throws-${ambiguous}`).end()).then(
        ({ status }) => String(status),
        () => "no answer",
      );
    expect(await answer()).toBe("no answer");
    await lab.advance(10);
    expect([await answer(), ran]).toEqual([then, runs]);
    expect(errors).toEqual(Array(runs).fill("a mistake"));
  });

  it.each([
    ["store", new Retryable("the database is busy", { retryAfterMs: 1 }), 2],
    ["retry", new Fatal("the card was declined"), 1],
  ] as const)("says itself what has become of it, whatever the setting is: %s", async (ambiguous, error, runs) => {
    let ran = 0;
    const fail = async () => {
      ran++;
      throw error;
    };
    const { begin } = await serve(fail, { ambiguous });
    for (const _ of "ab") {
      await answerTo(begin(`says-${ambiguous}`).end()).catch(() => "no answer");
      await lab.advance(10);
    }
    expect(ran).toBe(runs);
  });

  it("has its response discarded if a synchronous transaction rolls back after it", async () => {
    using database = new DatabaseSync(":memory:");
    database.exec(SCHEMA);
    const { begin } = await serve((asked, response) =>
      attemptOf(asked)?.inTx(database, () => {
        response.end("paid");
        throw new Error("injected");
      }),
    );
    await expect(answerTo(begin("rolled-back").end())).rejects.toThrow("socket hang up");
    expect(await answerTo(begin("rolled-back").end())).toMatchObject({ status: 409 });
  });

  it("gets no request that cannot be guarded", async () => {
    const { begin } = await serve(() => expect.unreachable(), { required: true });
    const headers = { "idempotency-key": [] };
    expect(await answerTo(begin("", { headers }).end())).toMatchObject({ status: 400 });
    const long = begin("long");
    long.on("error", () => {});
    long.end(Buffer.alloc(11 * 1024 * 1024));
    expect(await answerTo(long)).toMatchObject({ status: 413, body: expect.stringContaining("10485760 bytes") });
  });

  it("gets those that need no guard", async () => {
    const { begin } = await serve((asked, response) => response.end(asked.method), { required: true });
    expect(await answerTo(begin("any", { method: "PUT" }).end())).toMatchObject({ status: 200, body: "PUT" });
    expect(await answerTo(begin("any", { method: "HEAD" }).end())).toMatchObject({ status: 200, body: "" });
  });

  it("does not run where the service itself is wrong", async () => {
    const wrong = { repeatible: true } as object;
    const { begin, errors } = await serve(() => expect.unreachable(), wrong);
    await expect(answerTo(begin("misspelt").end())).rejects.toMatchObject({ code: "ECONNRESET" });
    expect(errors).toEqual([expect.stringContaining("repeatible is not known")]);
    expect(() => idempotencyKey(lab.client, undefined as never)).toThrow("needs a scope function");
  });
});
