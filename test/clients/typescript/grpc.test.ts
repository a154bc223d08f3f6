import { runInNewContext } from "node:vm";
import { type ServerUnaryCall, status } from "@grpc/grpc-js";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { attemptOf, idempotencyKey } from "../../../clients/typescript/src/grpc.ts";
import { blockOf, page } from "../../docs/followed.ts";
import { serveCharges, type Text } from "./charges.ts";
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

/** Serves a handler that answers how often it has run, or ends with a code. */
async function openCounter(code = status.OK, ambiguous?: "store" | "retry") {
  const counter = { runs: 0 };
  const charges = await serveCharges(
    lab.client,
    (call, done) => {
      counter.runs++;
      const value = `charge ${counter.runs} of attempt ${attemptOf(call)?.number}`;
      if (code === status.OK) done(null, { value });
      else done({ code, details: value });
    },
    { waitMs: 0, ambiguous },
  );
  closing.push(charges.close);
  return Object.assign(counter, charges);
}

describe("a gRPC server", () => {
  it("protects only a call with a request id, under the manual's key function", async () => {
    const shown = blockOf(page("clients/typescript/frameworks.md"), "request-id");
    const keyOf = runInNewContext(`${shown} charge`, {
      crypto,
      Payments: {},
      keyIn: (_: unknown, key: unknown) => key,
    });
    const charged: string[] = [];
    const { ask, close } = await serveCharges(
      lab.client,
      ({ request }, done) => {
        charged.push(request.value);
        done(null, request);
      },
      {},
      ({ value }) => keyOf({ requestId: value }),
    );
    closing.push(close);
    for (const id of ["request-17", "request-17", "", ""]) expect((await ask(id)).code).toBe("OK");
    expect(charged).toEqual(["request-17", "", ""]);
  });

  it.each([
    ["a message is repeated", status.OK, undefined, "OK", 1],
    ["a final error is repeated", status.NOT_FOUND, undefined, "NOT_FOUND", 1],
    ["a temporary error holds", status.RESOURCE_EXHAUSTED, undefined, "ABORTED", 1],
    ["an ambiguous error holds", status.INTERNAL, undefined, "ABORTED", 1],
    ["an ambiguous error is repeated", status.INTERNAL, "store", "INTERNAL", 1],
    ["an ambiguous error runs again", status.INTERNAL, "retry", "INTERNAL", 2],
  ] as const)("runs its handler once for each key: %s", async (name, code, ambiguous, again, runs) => {
    const counter = await openCounter(code, ambiguous);
    const first = await counter.ask(name);
    expect(first.code).toBe(status[code]);
    await lab.advance(10);
    const second = await counter.ask(name);
    expect([second.code, counter.runs]).toEqual([again, runs]);
    if (again === first.code && runs === 1) {
      expect(second).toEqual({ ...first, details: expect.anything(), isReplayed: true });
    }
  });

  it("stores no status that an inner once caused by having to wait", async () => {
    await lab.client.begin({ operation: "order", key: "busy" }, { leaseMs: 60_000, lapsePolicy: "takeOver" });
    const charges = await serveCharges(
      lab.client,
      (_call, done) => {
        lab.client
          .once("order", "busy", () => "paid", { waitMs: 0, repeatable: true })
          .then(
            (value) => done(null, { value }),
            () => done({ code: status.ALREADY_EXISTS }),
          );
      },
      { repeatable: true },
    );
    closing.push(charges.close);
    expect((await charges.ask("inner")).code).toBe("ALREADY_EXISTS");
    await lab.advance(60_000);
    expect((await charges.ask("inner")).returns).toBe("paid");
  });

  it("keeps the answers of its callers apart", async () => {
    const counter = await openCounter();
    const [ada, bob] = [await counter.ask("order-1"), await counter.ask("order-1", "bob")];
    expect([ada.returns, bob.returns]).toEqual(["charge 1 of attempt 1", "charge 2 of attempt 1"]);
    expect((await counter.ask("order-1", "")).code).toBe("INVALID_ARGUMENT");
    expect(() => idempotencyKey(lab.client, undefined as never, [])).toThrow("needs a scope function");
  });

  it("lets the handler go on when its caller leaves, and keeps the answer", async () => {
    let running: ((value: string) => void) | undefined;
    const handler = (call: ServerUnaryCall<Text, Text>, done: (error: null, answer: Text) => void) => {
      running = (value) => done(null, { value: `${value} ${call.cancelled}` });
    };
    const { ask, close } = await serveCharges(lab.client, handler, { waitMs: 0 });
    closing.push(close);
    const leaving = new AbortController();
    const left = ask("left", "ada", leaving.signal);
    await expect.poll(() => running).toBeDefined();
    leaving.abort();
    expect((await left).code).toBe("CANCELLED");
    expect((await ask("left")).code).toBe("ABORTED");
    running?.("done");
    await expect.poll(() => ask("left")).toMatchObject({ code: "OK", isReplayed: true });
  });
});
