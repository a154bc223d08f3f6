import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import {
  LeaseLost,
  NotRun,
  NotStored,
  type OnceAttempt,
  openOnceward,
  Retryable,
} from "../../../clients/typescript/src/index.ts";
import { effectIdOf } from "../../../src/cli/effect-row.ts";
import { SECOND } from "../../support/commands.ts";
import { type Lab, openLab, started } from "./lab.ts";

let lab: Lab;
beforeAll(async () => {
  lab = await openLab();
});
afterEach(() => {
  lab.relay.asked.length = 0;
  lab.relay.fate = () => "pass";
});
afterAll(() => lab.stop());

const never = () => {
  throw new Error("the effect ran");
};
let keys = 0;
const aKey = () => `once-${++keys}`;

/** What a call threw. */
async function thrownBy(call: Promise<unknown>): Promise<unknown> {
  const settled = await call.then(
    () => undefined,
    (error: unknown) => ({ error }),
  );
  if (settled === undefined) throw new Error("the call did not throw");
  return settled.error;
}

describe("once", () => {
  it("gives the first caller what later ones get", async () => {
    const key = aKey();
    const charge = () => ({ at: new Date(0), cents: 100, note: undefined });
    const first = await lab.client.once("charge", key, charge);
    expect(first).toEqual({ at: "1970-01-01T00:00:00.000Z", cents: 100 });
    expect(await lab.client.once("charge", key, never)).toEqual(first);
  });

  it("gives nothing where the effect returned nothing", async () => {
    const key = aKey();
    expect(await lab.client.once("mail", key, () => {})).toBeUndefined();
    expect(await lab.client.once("mail", key, never)).toBeUndefined();
  });

  it("runs no effect again whose result is no JSON, and gives that to its caller", async () => {
    const key = aKey();
    const circular = { cents: 100n, self: {} };
    circular.self = circular;
    const error = await thrownBy(lab.client.once("charge", key, () => circular));
    expect(error).toBeInstanceOf(NotStored);
    expect(error).toMatchObject({ outcome: "refused", result: { cents: 100n } });
    expect(await thrownBy(lab.client.once("charge", key, never))).toMatchObject({ outcome: "resultGone" });
  });

  it("throws what the effect threw, even an error of another once", async () => {
    const why = new NotRun("inProgress");
    expect(await thrownBy(lab.client.once("charge", aKey(), () => Promise.reject(why)))).toBe(why);
  });

  it("holds a charge whose mail was Retryable: what an inner effect says is said of that alone", async () => {
    const key = aKey();
    let charges = 0;
    const mail = () => {
      throw new Retryable("the mail server is busy");
    };
    const charge = async () => {
      charges++;
      await lab.client.once("mail", key, mail);
    };
    await expect(lab.client.once("charge", key, charge)).rejects.toThrow(Retryable);
    await lab.advance(300 * SECOND);
    await expect(lab.client.once("charge", key, charge)).rejects.toMatchObject({ outcome: "unresolved" });
    expect(charges).toBe(1);
  });

  it("holds what may have happened, unless the effect may be repeated", async () => {
    const [held, repeated] = [aKey(), aKey()];
    const fail = () => Promise.reject(new Error("socket hang up"));
    await thrownBy(lab.client.once("charge", held, fail));
    await thrownBy(lab.client.once("charge", repeated, fail, { repeatable: true }));
    await lab.advance(30 * SECOND);
    expect(await thrownBy(lab.client.once("charge", held, never))).toMatchObject({ outcome: "unresolved" });
    const next = ({ number, maybeExecuted }: OnceAttempt) => [number, maybeExecuted];
    expect(await lab.client.once("charge", repeated, next, { repeatable: true })).toEqual([2, true]);
  });

  it("says what is wrong with a call, and runs nothing", async () => {
    const misspelt = { repeatible: true } as object;
    expect(await thrownBy(lab.client.once("charge", "", never, misspelt))).toMatchObject({
      outcome: "refused",
      message: expect.stringMatching(/repeatible is not known; address.key must not be empty/),
    });
    expect(lab.relay.asked).toEqual([]);
  });

  it.each([
    ["a fraction", { cents: 1.5 }, "cents is 1.5"],
    ["a promise that was not awaited", { order: Promise.resolve(1) }, "order is a Promise"],
    ["what JSON leaves out", [new Map([["a", 1]])], "$[0] is a Map"],
  ])("refuses a fingerprint of %s", async (_what, fingerprint, why) => {
    const error = await thrownBy(lab.client.once("charge", aKey(), never, { fingerprint }));
    expect(error).toMatchObject({ outcome: "refused", message: expect.stringContaining(why) });
  });

  it("runs nothing for a caller that has left, and where no sidecar is", async () => {
    const signal = AbortSignal.abort(new Error("hung up"));
    expect(await thrownBy(lab.client.once("charge", aKey(), never, { signal }))).toMatchObject({ outcome: "noAnswer" });
    const nobody = openOnceward({ address: "unix:/nowhere", timeoutMs: 100 });
    expect(await thrownBy(nobody.once("charge", aKey(), never))).toMatchObject({ outcome: "noAnswer" });
    nobody.close();
  });
});

describe("the attempt of an effect", () => {
  it("has the key for providers that the guarantees name, and another one for each part", async () => {
    const key = aKey();
    const address = { namespace: "shop", operation: "charge", stream: "", key };
    const keysOf = ({ downstreamKey, downstreamKeyOf }: OnceAttempt) => [downstreamKey, downstreamKeyOf("mail")];
    const [whole, part] = await lab.client.once("charge", key, keysOf, { namespace: "shop" });
    expect(whole).toBe(effectIdOf(address));
    expect(part).toMatch(/^(?!.*undefined)[0-9a-f]{64}$/);
    expect(part).not.toBe(whole);
  });

  it("goes on from where the one before had got to", async () => {
    const key = aKey();
    const half = lab.client.once("charge", key, async ({ checkpoint }) => {
      await checkpoint("reserved", "seat 7");
      throw new Retryable("not now");
    });
    await thrownBy(half);
    await lab.advance(300 * SECOND);
    expect(await lab.client.once("charge", key, ({ reached }) => `${reached?.name} ${reached?.data}`)).toBe(
      "reserved seat 7",
    );
  });

  it("is told at a checkpoint that another one runs", async () => {
    const key = aKey();
    const slow = lab.client.once(
      "charge",
      key,
      async ({ checkpoint }) => {
        await lab.advance(30 * SECOND);
        await started(lab.client, { operation: "charge", key }, { lapsePolicy: "takeOver" });
        await checkpoint("too late");
      },
      { repeatable: true },
    );
    expect(await thrownBy(slow)).toBeInstanceOf(LeaseLost);
  });
});

describe("an effect that does not end with a value or an Error", () => {
  it("is not stored as a success if it returns a generator", async () => {
    async function* charge() {
      yield "never reached";
    }
    await expect(lab.client.once("charge", "generator", charge)).rejects.toThrow("returned a generator");
    expect(await lab.client.handle("charge", "generator-message", charge)).toMatchObject({ outcome: "unknown" });
  });

  it.each([undefined, "time limit", AbortSignal.abort().reason])("ends its lease if it throws %s", async (thrown) => {
    const call = (effect: () => unknown) =>
      lab.client.once("charge", `thrown ${thrown}`, effect, { repeatable: true, waitMs: 0 });
    await expect(call(() => Promise.reject(thrown))).rejects.toBe(thrown);
    expect(await call(() => "receipt")).toBe("receipt");
  });
});
