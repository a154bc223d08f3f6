import { createPublicKey } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { readKeyFile } from "../../src/config/jwks.ts";
import { CERTIFICATE } from "../support/certificates.ts";
import { freshFolder } from "../support/sidecar.ts";

const folder = freshFolder();
afterAll(() => folder.remove());

const KEY = createPublicKey(CERTIFICATE);
const JWK = { ...KEY.export({ format: "jwk" }), kid: "1" };
const PEM = KEY.export({ format: "pem", type: "spki" }).toString();
const SET = JSON.stringify({ keys: [JWK] });

function read(content: string | Buffer) {
  const path = join(folder.path, "keys");
  writeFileSync(path, content);
  return readKeyFile(path);
}

describe("a key file", () => {
  it.each([
    ["a JWK set with a BOM", `\ufeff${SET}`, ["1"]],
    ["a JWK set in UTF-16", Buffer.from(`\ufeff${SET}`, "utf16le"), ["1"]],
    ["a single JWK", JSON.stringify(JWK), ["1"]],
    ["a list of JWKs", JSON.stringify([JWK]), ["1"]],
    ["indented PEM with CRLF", PEM.replaceAll("\n", "\r\n  "), [undefined]],
    ["several PEM blocks", `# current\n${PEM}# next\n${CERTIFICATE}`, [undefined, undefined]],
    ["a map of certificates", JSON.stringify({ a: CERTIFICATE, b: CERTIFICATE }), ["a", "b"]],
  ])("can be %s", (_, content, ids) => {
    const { keys = [], error, warnings } = read(content);
    expect([keys.map(({ id }) => id), error, warnings]).toEqual([ids, undefined, []]);
    expect(keys.every(({ key }) => key.equals(KEY))).toBe(true);
  });

  it.each([{ kty: "future" }, { kty: "oct", k: "c2VjcmV0" }, null])("is used without its key %j", (other) => {
    const found = read(JSON.stringify({ keys: [other, JWK] }));
    expect(found).toMatchObject({ keys: [{ id: "1" }], warnings: [expect.stringMatching(/^key 1 .* is skipped/)] });
  });

  it.each(["", "<html>", SET.slice(0, -5), '{"jwks_uri":"/keys"}'])("is reported as corrupt: %j", (content) => {
    expect(read(content)).toMatchObject({ keys: undefined, error: expect.stringContaining("is not a key file") });
  });

  it.each([
    ["\n", "it is empty"],
    ['{"keys":[\n{},\n]}', "invalid JSON at line 3, column 1: trailing comma before ]"],
    [`// keys\n${SET}`, "invalid JSON at line 1, column 1: JSON has no comments"],
  ])("is reported with the cause: %j", (content, cause) => {
    expect(read(content).error).toContain(cause);
  });

  it("is rejected in DER, with the format to use", () => {
    expect(read(KEY.export({ format: "der", type: "spki" })).error).toMatch(/it is binary.* or key as PEM$/);
  });

  it("is reported if it has no key, is missing or is a URL", () => {
    expect(read('{"keys":[]}').error).toContain("has no usable public key");
    expect(readKeyFile(join(folder.path, "missing")).error).toContain("cannot read");
    expect(readKeyFile("https://login.example/jwks").error).toContain("must be a file, not a URL");
  });
});
