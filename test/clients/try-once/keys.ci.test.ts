/** `keyOf` and `key_of` agree with each other, and with the key code that users have copied from 0.10.0. */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { keyOf } from "../../../clients/typescript/src/index.ts";
import { SEED } from "../../support/seeded.ts";
import { CLIENT, PYTHON_MS_MAX, pythonWithTools } from "../python/python.ts";

type Part = Parameters<typeof keyOf>[number];

/** A `key` of null means that the parts are rejected. test_try_once.py reads the same file. */
const VECTORS: readonly { readonly name: string; readonly parts: Part[]; readonly key: string | null }[] = JSON.parse(
  readFileSync(join(import.meta.dirname, "keys.json"), "utf8"),
);

describe("keyOf", () => {
  it.each(VECTORS.filter(({ key }) => key !== null))("encodes $name", ({ parts, key }) => {
    expect(keyOf(...parts)).toBe(key);
  });

  it.each(VECTORS.filter(({ key }) => key === null))("rejects $name", ({ parts }) => {
    expect(() => keyOf(...parts)).toThrow(TypeError);
  });

  it.each([2 ** 53, 1e21, Number.NaN, Number.POSITIVE_INFINITY])("rejects the number %d", (part) => {
    expect(() => keyOf(part)).toThrow(TypeError);
  });

  it("says what to pass instead of a Date", () => {
    // @ts-expect-error A Date is not a part.
    expect(() => keyOf("payout", new Date(0))).toThrow(/scheduled day, such as "2027-01-09"/);
  });

  it("gives a bigint and a negative zero the key of the integer", () => {
    expect(keyOf(2n ** 64n, -0)).toBe("18446744073709551616/0");
  });
});

/** The key code that 0.10.0 published, verbatim. Stored records have its keys, so never change it. */
const COPIED = {
  guide: `def key_of(*parts: str | int) -> str:
    if not all(isinstance(part, str | int) and part != "" for part in parts):
        raise TypeError("each part of a key must be an int or a nonempty str")
    return "/".join(quote(str(part), safe="!'()*") for part in parts)  # Like encodeURIComponent.`,
  "server.ts": `[env.SHOP_USER, order, cents].map(encodeURIComponent).join("/");`,
  "server.py": `"/".join(quote(part, safe="!'()*") for part in (env.SHOP_USER, order, str(cents)))`,
};

describe("the key code of 0.10.0", { timeout: PYTHON_MS_MAX }, async () => {
  const text = fc.oneof(
    fc.string({ unit: "binary", minLength: 1 }),
    fc.string({ unit: "binary-ascii", minLength: 1 }),
    fc.integer({ min: 480, max: 515 }).map((length) => "a".repeat(length)),
  );
  const integer = fc.oneof(fc.maxSafeInteger(), fc.bigInt());
  const part = fc.oneof(text, integer);
  const anyParts = fc.oneof(fc.tuple(text, text, integer), fc.array(part, { minLength: 1, maxLength: 5 }));
  const cases: Part[][] = [
    ...VECTORS.flatMap(({ parts, key }) => (key === null ? [] : [parts])),
    ...Array.from({ length: 128 }, (_, code) => ["u-7", String.fromCharCode(code), 1]),
    ...[511, 512, 513].map((bytes) => ["u", "a".repeat(bytes - 4), 1]),
    ...(await fc.sample(anyParts, { numRuns: 1000 })),
  ];
  /** The released code had no key over the limit that the sidecar would accept. */
  const withinLimit = (key: string) => (key.length <= 512 ? key : `sha256:${hash("sha256", key)}`);

  /** Runs Python code that defines `key_of`. */
  async function keysOfPython(code: string, all: readonly Part[][]): Promise<string[]> {
    const main = "print(json.dumps([key_of(*parts) for parts in json.load(sys.stdin.buffer)]))";
    const jsonOf = (one: Part) => (typeof one === "string" ? JSON.stringify(one) : String(one));
    const input = `[${all.map((parts) => `[${parts.map(jsonOf)}]`)}]`;
    const args = ["-c", `import json, sys\nfrom urllib.parse import quote\n${code}\n${main}`];
    const env = { ...process.env, ...CLIENT };
    return JSON.parse(execFileSync(await pythonWithTools(), args, { input, env, encoding: "utf8" }));
  }

  it(`the guide's key_of gives the keys of both clients (seed ${SEED})`, async () => {
    const expected = (await keysOfPython(COPIED.guide, cases)).map(withinLimit);
    expect(cases.map((parts) => keyOf(...parts))).toEqual(expected);
    expect(await keysOfPython("from onceward import key_of", cases)).toEqual(expected);
  });

  const triples = cases.filter((parts) => parts.length === 3);
  const current = () => triples.map((parts) => keyOf(...parts));

  it(`so does the example's server.ts (seed ${SEED})`, () => {
    const keys = triples.map(([SHOP_USER, order, cents]) =>
      runInNewContext(COPIED["server.ts"], { env: { SHOP_USER }, order, cents }),
    );
    expect(current()).toEqual(keys.map(withinLimit));
  });

  it(`so does the example's server.py (seed ${SEED})`, async () => {
    const code = `from types import SimpleNamespace
def key_of(user, order, cents):
    env, order = SimpleNamespace(SHOP_USER=str(user)), str(order)
    return ${COPIED["server.py"]}`;
    expect(current()).toEqual((await keysOfPython(code, triples)).map(withinLimit));
  });
});
