/** Effects with several parts: each mistake that a client can see, beside the nearest correct program. */
import { randomUUID } from "node:crypto";
import { once as event } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import fastq from "fastq";
import PQueue from "p-queue";
import pg from "pg";
import { DataSource } from "typeorm";
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { Fatal, NotRun, type OnceAttempt, Retryable, SCHEMA } from "../../../clients/typescript/src/index.ts";
import { MINUTE } from "../../support/commands.ts";
import { DATABASE, startDatabase } from "../../support/database.ts";
import { AppError, FRAMEWORKS, type Handler, type Options } from "./frameworks.ts";
import { openLab, stateOf } from "./lab.ts";

const [lab, database] = await Promise.all([openLab(), startDatabase("postgres")]);
const pool = new pg.Pool({ host: database.place.path, user: "test", database: DATABASE });
await pool.query(`${SCHEMA}; CREATE TABLE orders (ref TEXT)`);

/** Charges for each POST, and responds when `delay` has ended. At /slow-body, the headers are sent first. */
const provider = createServer(async (request, response) => {
  if (request.method === "POST") charges++;
  if (request.url === "/see-other") return void response.writeHead(303, { location: "/" }).end();
  if (request.url === "/slow-body") response.write("{");
  received.resolve();
  await delay;
  response.end(request.url === "/slow-body" ? "}" : "{}");
});
await event(provider.listen(0, "127.0.0.1"), "listening");
afterAll(async () => {
  provider.close().closeAllConnections();
  await Promise.all([lab.stop(), pool.end().then(database.stop)]);
});

/** Warnings are emitted once per operation, so each test has its own. */
let operation: string;
let charges: number;
let received: PromiseWithResolvers<void>;
let delay: Promise<void> | undefined;
let warnings: string[];
vi.spyOn(console, "error").mockImplementation(() => {});
vi.spyOn(process, "emitWarning").mockImplementation((text) => void warnings.push(String(text)));
beforeEach(() => {
  operation = randomUUID();
  charges = 0;
  received = Promise.withResolvers();
  delay = undefined;
  warnings = [];
});

type Effect = (attempt: OnceAttempt) => unknown;
type Queryable = Pick<pg.Pool, "query">;

const url = `http://127.0.0.1:${(provider.address() as AddressInfo).port}`;
const charge = (init: RequestInit = {}) => fetch(url, { method: "POST", ...init }).then((reply) => reply.json());
const order = async (tx: Queryable) => void (await tx.query("INSERT INTO orders VALUES ($1)", [operation]));
const orders = async () => (await pool.query("SELECT FROM orders WHERE ref = $1", [operation])).rowCount;
const brokenQuery = (tx: Queryable) => tx.query("SELECT 1 / 0");
const refuse = () => Promise.reject(new Retryable("the mail was refused"));
const inner = (attempt: OnceAttempt, effect: Effect, options = {}) =>
  lab.client.once(`${operation}/inner`, attempt.downstreamKeyOf("inner"), effect, { waitMs: 0, ...options });

/** Runs the effect after any lease or backoff has expired. Resolves to "done", an outcome, or an error's class. */
async function call(effect: Effect, options = {}, key = "k"): Promise<string> {
  await lab.advance(10 * MINUTE);
  return lab.client.once(operation, key, effect, { waitMs: 0, ...options }).then(
    () => "done",
    (error) => (error instanceof NotRun ? error.outcome : error.constructor.name),
  );
}
const repeat = (effect: Effect) => call(effect, { repeatable: true });

async function withRetries<T>(work: () => Promise<T>, tries = 3): Promise<T> {
  return work().catch((error) => (tries > 1 ? withRetries(work, tries - 1) : Promise.reject(error)));
}

describe("a retry loop around inTx", () => {
  it("saves one order if the provider fails once", async () => {
    const flaky = vi.fn(() => charge()).mockRejectedValueOnce(new Error("429"));
    const result = await repeat((attempt) => withRetries(() => attempt.inTx(pool, (tx) => order(tx).then(flaky))));
    expect([result, charges, await orders(), warnings]).toEqual(["done", 1, 1, []]);
  });

  it("gets the same Fatal again, and writes no row", async () => {
    const write = vi.fn((tx: Queryable) => order(tx).then(() => Promise.reject(new Fatal("no funds"))));
    const effect: Effect = (attempt) => withRetries(() => attempt.inTx(pool, write));
    await expect(lab.client.once(operation, "k", effect, { repeatable: true })).rejects.toEqual(new Fatal("no funds"));
    expect([await repeat(effect), write.mock.calls.length, await orders(), warnings]).toEqual(["failed", 1, 0, []]);
  });

  it("is not advised to rename a part that has committed", async () => {
    const effect: Effect = (attempt) => withRetries(() => attempt.inTx(pool, order).then(refuse));
    await expect(lab.client.once(operation, "k", effect)).rejects.toThrow(/name its parts.*retry loop, never rename/);
    expect(await orders()).toBe(1);
  });
});

it("a retry loop inside inTx commits the writes of every try, which is a limit of G17", async () => {
  const flaky = vi.fn(() => charge()).mockRejectedValueOnce(new Error("429"));
  const result = await repeat((attempt) => attempt.inTx(pool, (tx) => withRetries(() => order(tx).then(flaky))));
  expect([result, await orders()]).toEqual(["done", 2]);
});

describe("a transaction that fails beside a charge, and aborts it with its error", () => {
  /** The first attempt's transaction fails when `failAfter` resolves. */
  function checkOut(send: (signal: AbortSignal) => Promise<unknown>, failAfter: Promise<unknown>, fail = brokenQuery) {
    const never = Promise.withResolvers<void>();
    delay = never.promise;
    onTestFinished(() => never.resolve());
    return async (attempt: OnceAttempt) => {
      if (attempt.number > 1) never.resolve();
      const controller = new AbortController();
      const write = (tx: Queryable) => (attempt.number > 1 ? order(tx) : failAfter.then(() => fail(tx)));
      const saved = attempt.inTx(pool, async (tx) => void (await write(tx)));
      saved.catch((error) => controller.abort(error));
      const results = await Promise.allSettled([saved, inner(attempt, () => send(controller.signal))]);
      for (const result of results) if (result.status === "rejected") throw result.reason;
    };
  }

  it("leaves the charge unknown", async () => {
    const effect = checkOut((signal) => charge({ signal }), received.promise);
    expect([await repeat(effect), await repeat(effect), charges]).toEqual(["Retryable", "unresolved", 1]);
  });

  it("leaves the charge unknown while its response is being read", async () => {
    const hasHeaders = Promise.withResolvers<void>();
    const send = async (signal: AbortSignal) => {
      const reply = await fetch(`${url}/slow-body`, { method: "POST", signal });
      hasHeaders.resolve();
      return reply.json();
    };
    const effect = checkOut(send, hasHeaders.promise);
    expect([await repeat(effect), await repeat(effect), charges]).toEqual(["Retryable", "unresolved", 1]);
  });

  it("does not store the charge as failed after Fatal", async () => {
    let key = "";
    const effect = checkOut(
      (signal) => charge({ signal }),
      received.promise,
      () => Promise.reject(new Fatal("sold out")),
    );
    const result = await repeat((attempt) => {
      key = attempt.downstreamKeyOf("inner");
      return effect(attempt);
    });
    await lab.advance(MINUTE);
    const state = await stateOf(lab.client, { operation: `${operation}/inner`, key });
    expect([result, state, charges]).toEqual(["Fatal", "unknown", 1]);
  });

  it.each<[string, (signal: AbortSignal) => Promise<unknown>]>([
    ["follows a 303", (signal) => fetch(`${url}/see-other`, { method: "POST", signal }).then((reply) => reply.json())],
    [
      "reaches a wrapper instead of fetch",
      (signal) => Promise.race([charge(), event(signal, "abort").then(() => signal.throwIfAborted())]),
    ],
    ["interrupts a GET", (signal) => fetch(url, { signal }).then(() => charge())],
  ])("holds the key if the abort %s", async (name, send) => {
    const effect = checkOut(send, received.promise);
    const count = name.includes("GET") ? 0 : 1;
    expect([await repeat(effect), await repeat(effect), charges]).toEqual(["Retryable", "unresolved", count]);
    expect(warnings).toEqual([]);
  });

  it("holds the key if a plain branch of the enclosing effect aborts a wrapper", async () => {
    const effect: Effect = (attempt) => {
      const controller = new AbortController();
      if (attempt.number === 1) received.promise.then(refuse).catch((error) => controller.abort(error));
      return inner(attempt, () => charge().then(() => controller.signal.throwIfAborted()));
    };
    expect([await repeat(effect), await repeat(effect), charges]).toEqual(["Retryable", "unresolved", 1]);
  });
});

describe("a call that has charged, and waits in a wrapper", () => {
  function waitUntilAborted(signal: AbortSignal, charged: () => void): Effect {
    return async () => {
      await charge();
      await new Promise((_, reject) => {
        signal.addEventListener("abort", () => reject(signal.reason));
        charged();
      });
    };
  }

  it.each([Retryable, Fatal])("is held if another call aborts it with its own %o", async (Mark) => {
    const [controller, charged] = [new AbortController(), Promise.withResolvers<void>()];
    const failing = async () => {
      await charged.promise;
      controller.abort(new Mark("sold out"));
      await pool.query("SELECT pg_sleep(0.05)"); // cleans up, so the aborted call ends first
      throw controller.signal.reason;
    };
    const [verdict] = await Promise.all([
      lab.client.handle(operation, "k", waitUntilAborted(controller.signal, charged.resolve)),
      lab.client.handle(operation, "stock", failing),
    ]);
    expect([verdict.outcome, await call(() => charge()), charges]).toEqual(["unknown", "unresolved", 1]);
    expect(await call(() => 1, {}, "stock")).toBe(Mark === Fatal ? "failed" : "done");
  });

  it("charges twice, as parts.md says, if the reason was created outside every effect", async () => {
    const [controller, reason] = [new AbortController(), new Retryable("shutting down")];
    const first = await call(waitUntilAborted(controller.signal, () => controller.abort(reason)));
    expect([first, await call(() => charge()), charges]).toEqual(["Retryable", "done", 2]);
  });
});

describe("effects that share a p-queue limiter", () => {
  /** The limiter starts each task in the async context of the effect that kept it busy. */
  async function callBoth(task: Effect): Promise<string[]> {
    const limiter = new PQueue({ concurrency: 1 });
    const effect: Effect = (attempt) =>
      limiter.add(async () => {
        await expect.poll(() => limiter.size + started).toBe(1);
        started = 1;
        return task(attempt);
      });
    let started = 0;
    await Promise.allSettled(["a", "b"].map((key) => lab.client.once(operation, key, effect, { repeatable: false })));
    return [await call(() => 1, {}, "a"), await call(() => 1, {}, "b")];
  }

  it("are freed by their own Retryable", async () => {
    expect(await callBoth(refuse)).toEqual(["done", "done"]);
  });

  it("store their own Fatal, also in the effect row", async () => {
    const message = randomUUID();
    const results = await callBoth((attempt) => attempt.inTx(pool, (_tx) => Promise.reject(new Fatal(message))));
    const { rowCount } = await pool.query("SELECT FROM onceward_effects WHERE result = $1", [`failed: ${message}`]);
    expect([results, rowCount]).toEqual([["failed", "failed"], 2]);
  });
});

describe("an aborted POST", () => {
  function stalled(): AbortController {
    const never = Promise.withResolvers<void>();
    delay = never.promise;
    onTestFinished(() => never.resolve());
    return new AbortController();
  }

  it("gives a consumer an unknown outcome if the mark comes from outside", async () => {
    const controller = stalled();
    void received.promise.then(() => controller.abort(new Retryable("shutting down")));
    const verdict = await lab.client.handle(operation, "k", () => charge({ signal: controller.signal }));
    expect([verdict.outcome, await call(() => charge()), charges]).toEqual(["unknown", "unresolved", 1]);
  });

  it("does not affect a later effect that ends with the same mark", async () => {
    const [controller, busy] = [stalled(), new Retryable("busy")];
    void received.promise.then(() => controller.abort(busy));
    const send = () => charge({ signal: controller.signal });
    expect([await call(send), await call(send, {}, "later")]).toEqual(["Retryable", "Retryable"]);
    expect([await call(() => 1), await call(() => 1, {}, "later"), charges]).toEqual(["unresolved", "done", 1]);

    const again = new AbortController();
    received = Promise.withResolvers();
    void received.promise.then(() => again.abort(busy));
    await call(() => charge({ signal: again.signal }), {}, "third");
    expect([await call(() => 1, {}, "third"), charges]).toEqual(["unresolved", 2]);
  });

  it("follows a mark that the effect has created itself", async () => {
    const controller = stalled();
    const effect = () => {
      const mark = new Retryable("this POST only reads");
      void received.promise.then(() => controller.abort(mark));
      return charge({ signal: controller.signal });
    };
    expect([await call(effect), await call(() => 1), warnings]).toEqual(["Retryable", "done", []]);
  });
});

describe("an inner call through a busy fastq", () => {
  /** The queue starts its next task in the async context of the task that kept it busy. */
  function busyQueue() {
    const queue = fastq.promise((task: () => Promise<unknown>) => task(), 1);
    const busy = Promise.withResolvers<void>();
    void queue.push(() => busy.promise);
    return (task: () => Promise<unknown>) => Promise.all([queue.push(task), busy.resolve()]);
  }

  it("leaves a holding effect unknown if it throws Retryable", async () => {
    const push = busyQueue();
    const effect: Effect = (attempt) => charge().then(() => push(() => inner(attempt, refuse)));
    expect([await call(effect), await call(effect), charges]).toEqual(["Retryable", "unresolved", 1]);
  });

  it("lets a repeatable effect finish", async () => {
    const push = busyQueue();
    const mail = vi.fn(async () => {}).mockImplementationOnce(refuse);
    const effect: Effect = (attempt) => attempt.inTx(pool, order).then(() => push(() => inner(attempt, mail)));
    expect([await repeat(effect), await repeat(effect), await orders(), warnings]).toEqual([
      "Retryable",
      "done",
      1,
      [],
    ]);
  });

  it("lets the effect throw its own Retryable", async () => {
    const push = busyQueue();
    const mail = vi.fn(async () => {}).mockImplementationOnce(refuse);
    const effect: Effect = (attempt) => push(() => inner(attempt, mail)).then(() => charge(), refuse);
    expect([await call(effect), await call(effect), charges, warnings]).toEqual(["Retryable", "done", 1, []]);
  });

  it("holds the key also if the call has a key of its own", async () => {
    const push = busyQueue();
    const effect = () => charge().then(() => push(() => lab.client.once(`${operation}/inner`, "mail", refuse)));
    expect([await call(effect), await call(effect), charges]).toEqual(["Retryable", "unresolved", 1]);
  });
});

describe.each(["Express", "NestJS on Fastify", "Hono"])("a route in %s", (name) => {
  /** Resolves to the statuses of a request and its retry. */
  async function twice(handler: Handler, options: Options) {
    const server = await FRAMEWORKS[name]!.listen(lab.client, handler, { waitMs: 0, ...options });
    onTestFinished(() => server.close().closeAllConnections());
    const headers = { "content-type": "application/json", "idempotency-key": randomUUID(), "x-user": "u1" };
    const post = async () => {
      await lab.advance(10 * MINUTE);
      const { port } = server.address() as AddressInfo;
      const response = await fetch(`http://127.0.0.1:${port}/pay`, { method: "POST", body: "{}", headers });
      if (/outcome.* is unknown/.test(await response.text())) return "held";
      return response.headers.has("idempotent-replayed") ? `replayed ${response.status}` : response.status;
    };
    return [await post(), await post()];
  }

  it.each([
    [409, true, 201, 1],
    [422, true, 201, 1],
    [402, true, "replayed 402", 0],
    [409, false, "replayed 409", 0],
  ])(
    "that responds %i after an inner Retryable, repeatable: %s, gives %s",
    async (status, repeatable, retry, count) => {
      const send = vi.fn(() => charge()).mockImplementationOnce(refuse);
      const handler: Handler = async (attempt) => {
        await inner(attempt, send).catch(() => Promise.reject(new AppError(status)));
        await attempt.inTx(pool, order);
      };
      expect([await twice(handler, { repeatable }), charges, await orders()]).toEqual([[status, retry], count, count]);
    },
  );

  it("stores the response to its own Fatal after an inner Retryable", async () => {
    const soldOut = Object.assign(new Fatal("sold out"), { status: 409 });
    const handler: Handler = (attempt) => inner(attempt, refuse).catch(() => Promise.reject(soldOut));
    expect(await twice(handler, { repeatable: true })).toEqual([409, "replayed 409"]);
  });

  it.each([
    [402, false, true, "replayed 402"],
    [409, true, true, "replayed 409"],
    [402, false, false, "held"],
  ])(
    "that responds %i, repeatable: %s, after a backoff that ended: %s, gives %s",
    async (status, repeatable, waits, retry) => {
      const send = vi.fn(() => charge()).mockRejectedValueOnce(new Retryable("busy", { retryAfterMs: 1000 }));
      const handler: Handler = async (attempt) => {
        await expect(withRetries(() => inner(attempt, send))).rejects.toMatchObject({ outcome: "backingOff" });
        if (waits) await lab.advance(1000).then(() => inner(attempt, send));
        throw new AppError(status);
      };
      expect([await twice(handler, { repeatable }), charges]).toEqual([[status, retry], Number(waits)]);
      expect(warnings).toEqual([]);
    },
  );
});

describe("a Fatal from inTx", () => {
  class SoldOut extends Fatal {}

  /** Charges, and refunds if the order fails. The first refund fails. */
  async function refunds(fatal: Fatal, needsRefund: (error: unknown) => boolean, repeatable = true) {
    const refund = vi.fn(async () => void charges--).mockRejectedValueOnce(new Error("timeout"));
    const effect: Effect = async (attempt) => {
      await inner(attempt, () => charge());
      await attempt
        .inTx(pool, (_tx) => Promise.reject(fatal))
        .catch(async (error) => {
          if (needsRefund(error)) await refund();
          throw error;
        });
    };
    return [await call(effect, { repeatable }), await call(effect, { repeatable }), charges];
  }

  it.each([
    ["a subclass", new SoldOut("sold out")],
    ["a field", Object.assign(new Fatal("sold out"), { code: "stock" })],
  ])("causes a warning if it has %s, which a retry loses", async (_, fatal) => {
    expect(await refunds(fatal, (error) => error === fatal)).toEqual(["Error", "Fatal", 1]);
    expect(warnings).toEqual([expect.stringContaining("test instanceof Fatal and the message")]);
  });

  it("is refunded by its message", async () => {
    const isSoldOut = (error: unknown) => error instanceof Fatal && error.message === "sold out";
    expect([await refunds(new Fatal("sold out", { cause: 1 }), isSoldOut), warnings]).toEqual([
      ["Error", "Fatal", 0],
      [],
    ]);
  });

  it("causes no warning in a holding effect, which does not run again", async () => {
    expect([await refunds(new SoldOut("sold out"), () => true, false), warnings]).toEqual([
      ["Error", "unresolved", 1],
      [],
    ]);
  });
});

describe("a holding effect", () => {
  const constant = new Retryable("busy");

  it.each([
    ["Retryable", brokenQuery],
    ["Retryable", (_: Queryable) => Promise.reject(constant)],
    ["Fatal", (_: Queryable) => Promise.reject(new Fatal("sold out"))],
  ])("is held if it ends with the %s of an enclosing inTx (%#)", async (name, write) => {
    const effect: Effect = (outer) => inner(outer, () => charge().then(() => outer.inTx(pool, write)));
    expect([await repeat(effect), await repeat(effect), charges]).toEqual([name, "unresolved", 1]);
  });

  it("stores the Fatal of its own inTx", async () => {
    const effect: Effect = (outer) =>
      inner(outer, (own) => own.inTx(pool, (_tx) => Promise.reject(new Fatal("sold out"))));
    expect([await repeat(effect), await repeat(effect)]).toEqual(["Fatal", "failed"]);
  });

  it("is held if it ends with its signal's reason", async () => {
    const [controller, reason] = [new AbortController(), new Retryable("shutting down")];
    const effect: Effect = ({ signal }) => {
      controller.abort(reason);
      signal.throwIfAborted();
    };
    expect([await call(effect, { signal: controller.signal }), await call(() => 1)]).toEqual([
      "Retryable",
      "unresolved",
    ]);
  });

  it.each([
    ["passes on the error", "unresolved", (error: unknown) => Promise.reject(error)],
    ["throws its own Retryable", "done", (cause: unknown) => Promise.reject(new Retryable("no token", { cause }))],
  ])("that shares another call's failed token refresh and %s gives a retry %s", async (_, retry, onFailure) => {
    let refresh: Promise<never> | undefined;
    const effect = () => {
      refresh ??= refuse();
      return refresh.catch(onFailure);
    };
    const results = [await call(effect), await call(effect, {}, "2"), await call(() => 1, {}, "2")];
    expect(results).toEqual(["Retryable", "Retryable", retry]);
  });

  it("runs again if it reuses one Retryable", async () => {
    const effect = () => Promise.reject(constant);
    expect([await call(effect), await call(effect), warnings]).toEqual(["Retryable", "Retryable", []]);
  });
});

describe("an effect that returns while its inTx is running", () => {
  /** Longer than the wait for a handler's transaction. */
  const slowly = (write: (tx: Queryable) => Promise<unknown>) => (tx: Queryable) =>
    tx.query("SELECT pg_sleep(1.2)").then(() => write(tx));
  const ignore = () => {};

  it("returns after the commit", async () => {
    const result = await call((attempt) => void attempt.inTx(pool, slowly(order)));
    expect([result, await orders(), await call(refuse), warnings]).toEqual(["done", 1, "done", []]);
  });

  it("has an unknown outcome if the transaction fails", async () => {
    const effect: Effect = (attempt) => void attempt.inTx(pool, slowly(brokenQuery)).catch(ignore);
    expect([await call(effect), await call(effect)]).toEqual(["RolledBack", "unresolved"]);
  });

  it("also waits for a transaction that follows it", async () => {
    const next = (attempt: OnceAttempt) => attempt.inTx(pool, brokenQuery, "next");
    const effect: Effect = (attempt) =>
      void attempt
        .inTx(pool, order)
        .then(() => next(attempt))
        .catch(ignore);
    expect(await call(effect)).toBe("RolledBack");
  });
});

describe.each<[string, (attempt: OnceAttempt, work: () => Promise<void>) => Promise<unknown>]>([
  ["inTx", (attempt, work) => attempt.inTx(pool, (tx) => work().then(() => order(tx)))],
  ["inner call", (attempt, work) => inner(attempt, () => work().then(() => order(pool)))],
])("an effect with a running %s", (name, start) => {
  it.each([
    ["done", () => {}, false, name === "inTx" ? 0 : 1],
    ["Fatal", () => Promise.reject(new Fatal("declined")), false, 1],
    ["Retryable", refuse, false, 0],
    ["done", () => {}, true, 0],
    ["Fatal", () => Promise.reject(new Fatal("declined")), true, 0],
  ])("that ends as %s (%#) warns only if that outcome is final", async (result, end, awaits, count) => {
    const ended = Promise.withResolvers<void>();
    let part: Promise<unknown> | undefined;
    const effect: Effect = async (attempt) => {
      part = start(attempt, () => ended.promise);
      setImmediate(ended.resolve);
      if (awaits) await part;
      return end();
    };
    expect(await repeat(effect)).toBe(result);
    await part;
    expect([warnings, await orders()]).toEqual([Array(count).fill(expect.stringContaining("Await every part")), 1]);
  });
});

describe("a call inside the caller's transaction", () => {
  async function inTransaction(end: string, work: (tx: pg.PoolClient) => Promise<unknown>) {
    const tx = await pool.connect();
    await tx.query("BEGIN");
    await work(tx);
    await tx.query(end);
    tx.release();
  }
  const writeIn =
    (tx: pg.PoolClient): Effect =>
    (attempt) =>
      attempt.onceIn(tx, () => order(tx));

  it.each<[string, (tx: pg.PoolClient) => Effect]>([
    ["an inner call", (tx) => (outer) => inner(outer, writeIn(tx))],
    ["an inner call's inner call", (tx) => (outer) => inner(outer, (middle) => inner(middle, writeIn(tx)))],
    [
      "a call below a middle call whose error is caught",
      (tx) => (outer) => inner(outer, (middle) => inner(middle, writeIn(tx)).then(refuse)).catch(() => {}),
    ],
  ])("leaves the outer call unknown if %s has written in it", async (_, effectOf) => {
    await inTransaction("ROLLBACK", (tx) => call(effectOf(tx)));
    expect([await call(() => 1), await orders()]).toEqual(["unresolved", 0]);
  });

  it("fails the outer call if PostgreSQL turns its commit into a rollback", async () => {
    const work = (outer: OnceAttempt) => (tx: pg.PoolClient) =>
      inner(outer, writeIn(tx)).then(() => brokenQuery(tx).catch(() => {}));
    expect([await call((outer) => inTransaction("COMMIT", work(outer))), await orders()]).toEqual(["RolledBack", 0]);
  });

  it("stores the outer success if a retry loop in the effect commits the inner call's row", async () => {
    const write = (outer: OnceAttempt) => (tx: pg.PoolClient) => inner(outer, writeIn(tx), { repeatable: true });
    const effect: Effect = async (outer) => {
      await inTransaction("COMMIT", (tx) => write(outer)(tx).then(() => brokenQuery(tx).catch(() => {})));
      await inTransaction("COMMIT", write(outer));
    };
    expect([await call(effect), await call(refuse), await orders()]).toEqual(["done", "done", 1]);
  });

  it("stays unknown if it is not nested", async () => {
    await inTransaction("ROLLBACK", (tx) => call(writeIn(tx)));
    expect([await call(() => 1), warnings]).toEqual(["unresolved", [expect.stringContaining("is left unknown")]]);
  });

  it("stores the outer success in TypeORM when the transaction commits", async () => {
    const options = { type: "postgres", host: database.place.path, username: "test", database: DATABASE } as const;
    const source = await new DataSource(options).initialize();
    onTestFinished(() => source.destroy());
    await call((outer) => source.transaction((tx) => inner(outer, (attempt) => attempt.firstTime(tx))));
    await source.transaction((tx) => call((outer) => inner(outer, (attempt) => attempt.firstTime(tx)), {}, "2"));
    expect([await call(refuse), await call(refuse, {}, "2"), warnings]).toEqual(["done", "done", []]);
  });
});

describe("the warning about a running inner call", () => {
  it("is not given for effects that await one shared worker", async () => {
    const queued = Promise.withResolvers<void>();
    const queue = fastq.promise((key: string) => lab.client.once(`${operation}/mail`, key, () => queued.promise), 1);
    const effect = (key: string) => {
      const sent = queue.push(key);
      if (queue.length() === 2) queued.resolve();
      return sent;
    };
    await Promise.all(["a", "b", "c"].map((key) => lab.client.once(operation, key, () => effect(key))));
    expect(warnings).toEqual([]);
  });

  it.each(["first", "keyed"])("is given for a %s call that is not awaited", async (kind) => {
    let running: Promise<unknown> | undefined;
    await lab.client.once(operation, "k", async (attempt) => {
      if (kind === "keyed") await inner(attempt, () => 1);
      running = lab.client.once(`${operation}/mail`, kind === "keyed" ? attempt.downstreamKeyOf("mail") : "k", () => 1);
    });
    await running;
    expect(warnings).toEqual([expect.stringContaining("Await every part first")]);
  });
});
