import { createHash } from "node:crypto";
import { afterEach, describe, expect, it } from "vitest";
import type { Fingerprint } from "../../../src/api/gen/onceward/v1/Fingerprint.ts";
import { openReference } from "../../support/reference-store.ts";
import { type Served, serveStore } from "../../support/sidecar.ts";
import { fresh } from "../../support/wire.ts";

const NEW = `new=${Buffer.alloc(32, 1).toString("base64")}`;
const OLD = `old=${Buffer.alloc(32, 2).toString("base64")}`;

const open: Served[] = [];
afterEach(async () => {
  for (const served of open.splice(0)) await served.stop();
});

/**
 * Starts one sidecar per secrets value on a shared store. The first creates a record; returns the Begin outcomes of the
 * others.
 */
async function outcomesUnder(secrets: readonly string[], created: Fingerprint, given: Fingerprint) {
  const { store } = await openReference();
  const address = fresh();
  const outcomes: string[] = [];
  for (const [i, value] of secrets.entries()) {
    const served = await serveStore(store, { env: { ONCEWARD_FINGERPRINT_SECRETS: value } });
    open.push(served);
    const { outcome } = await served.client.begin({ address, fingerprint: i === 0 ? created : given });
    outcomes.push(outcome);
  }
  return outcomes.slice(1);
}

/** Creates a record without secrets, and returns the outcome of a second Begin. */
async function outcome(created: Fingerprint | null, given: Fingerprint | null) {
  const served = await serveStore((await openReference()).store);
  open.push(served);
  const address = fresh();
  await served.client.begin({ address, fingerprint: created });
  return (await served.client.begin({ address, fingerprint: given })).outcome;
}

const payload = (text: string): Fingerprint => ({ payload: Buffer.from(text) });
const digest = (algorithm: string, text: string): Fingerprint => ({ algorithm, digest: Buffer.from(text) });

describe("the fingerprint of a second Begin", () => {
  it.each([
    ["for the same payload", payload("A"), payload("A")],
    ["for the same empty payload", payload(""), payload("")],
    [
      "for JSON with other field order and spacing",
      { json: '{"a":1,"b":[1,2]}' },
      { json: ' { "b" : [1, 2.0], "\\u0061": 1e0 }' },
    ],
    ["for the same digest", digest("sha512", "x"), digest("sha512", "x")],
    ["if it is the SHA-256 digest of the first payload", payload("A"), sha256("A")],
    ["if it is missing", payload("A"), null],
    ["if the first Begin had no fingerprint", null, payload("A")],
    ["if the first Begin had an empty fingerprint", {}, payload("A")],
  ])("matches %s", async (_what, created, given) => {
    expect(await outcome(created, given)).toBe("IN_PROGRESS");
  });

  it.each([
    ["for another payload", payload("A"), payload("B")],
    ["for an empty payload after a non-empty payload", payload("A"), payload("")],
    ["for JSON with another value", { json: '{"a":1}' }, { json: '{"a":"1"}' }],
    ["for JSON with a list in another order", { json: "[1,2]" }, { json: "[2,1]" }],
    ["for a payload that is not the JSON's canonical form", { json: "{ }" }, payload("{ }")],
    ["for the same digest with another algorithm", digest("sha512", "x"), digest("blake3", "x")],
    ["for another digest", digest("sha512", "x"), digest("sha512", "y")],
  ])("does not match %s", async (_what, created, given) => {
    expect(await outcome(created, given)).toBe("MISMATCH");
  });

  function sha256(text: string): Fingerprint {
    return { algorithm: "sha256", digest: createHash("sha256").update(text).digest() };
  }
});

// The sidecar computes a fingerprint as a keyed hash if ONCEWARD_FINGERPRINT_SECRETS is set.
describe("fingerprint secrets", () => {
  it.each([
    ["a payload", payload("A")],
    ["JSON", { json: '{"a":1}' }],
  ])("can be enabled and rotated while records exist: %s", async (_what, given) => {
    expect(await outcomesUnder(["", OLD, `${NEW},${OLD}`], given, given)).toEqual(["IN_PROGRESS", "IN_PROGRESS"]);
    expect(await outcomesUnder([OLD, `${NEW},${OLD}`], given, given)).toEqual(["IN_PROGRESS"]);
    expect(await outcomesUnder([`${NEW},${OLD}`, `${OLD},${NEW}`], given, given)).toEqual(["IN_PROGRESS"]);
  });

  it("still let Begin detect a different payload, before and during a rotation", async () => {
    const outcomes = await outcomesUnder([OLD, OLD, `${NEW},${OLD}`], payload("A"), payload("B"));
    expect(outcomes).toEqual(["MISMATCH", "MISMATCH"]);
  });

  it("cause MISMATCH for the same payload once the secret that the record used is removed", async () => {
    expect(await outcomesUnder([OLD, NEW, ""], payload("A"), payload("A"))).toEqual(["MISMATCH", "MISMATCH"]);
  });

  it("do not affect a digest that the caller supplies", async () => {
    const own = digest("sha512", "x");
    expect(await outcomesUnder([OLD, NEW, ""], own, own)).toEqual(["IN_PROGRESS", "IN_PROGRESS"]);
  });
});
