import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { keyIdOf, readKeyFile } from "../../src/config/encryption/key-file.ts";
import { ConfigError, loadSettings } from "../../src/config/load.ts";
import { freshFolder } from "../support/sidecar.ts";
import { FIRST, keysOf, SECOND } from "./keys.ts";

const folder = freshFolder();
afterAll(() => folder.remove());
const path = join(folder.path, "encryption.keys");
const first = FIRST.toString("base64");
const second = SECOND.toString("base64");

function read(content: string | Buffer, id = keyIdOf(FIRST)) {
  writeFileSync(path, content);
  return readKeyFile({ encryption_keys: path, encryption_key_id: id });
}

function problemsOf(call: () => unknown): readonly string[] {
  try {
    call();
  } catch (error) {
    if (error instanceof ConfigError) return error.problems;
  }
  throw new Error("there was no ConfigError");
}

describe("the key file", () => {
  it.each([
    ["no last newline", `${first}\n${second}`],
    ["CRLF, a byte order mark and blank lines", `\ufeff${first}\r\n\r\n${second}\r\n\r\n`],
    ["UTF-16, as PowerShell redirects it", Buffer.from(`\ufeff${first}\r\n${second}\r\n`, "utf16le")],
    ["comments in Latin-1", Buffer.from(`# für März\n${first}  # old\n  ${second}\t\n`, "latin1")],
    ["a key appended to a file without a last newline", `${first}# key id 12345678\n${second}\n`],
    ["quotes, no padding and a repeated key", `"${first}"\n${second.slice(0, -1)}\n${first}\n`],
  ])("is read with %s", (_, content) => {
    expect(read(content)).toEqual(keysOf([FIRST, SECOND]));
  });

  it("names every bad line without showing it", () => {
    const lines = [first, second.slice(1), FIRST.toString("hex"), `KEY=${second}`, btoa(second), "lost 123"];
    const problems = problemsOf(() => read(lines.join("\r\n")));
    expect(problems).toEqual(
      [2, 3, 4, 5, 6].map(
        (line) =>
          `ONCEWARD_ENCRYPTION_KEYS: ${path}: line ${line} must be a key (32 bytes in base64), "lost" and a key id, ` +
          "or a # comment",
      ),
    );
  });

  it("is rejected if it is missing, has no key, or lacks the selected one", () => {
    expect(problemsOf(() => readKeyFile({ encryption_keys: `${path}.old`, encryption_key_id: "" }))).toEqual([
      `ONCEWARD_ENCRYPTION_KEYS: ${path}.old: cannot be read: there is no such file`,
    ]);
    expect(problemsOf(() => read("# nothing\n", ""))).toEqual([expect.stringContaining("has no key")]);
    expect(problemsOf(() => read(`${second}\nlost ${keyIdOf(FIRST)}`))).toEqual([
      `ONCEWARD_ENCRYPTION_KEY_ID: is ${keyIdOf(FIRST)}, but ${path} has only ${keyIdOf(SECOND)}: ` +
        "add the key, or fix the id",
    ]);
  });

  it("marks a key as lost, until it is found again", () => {
    const lost = `lost ${keyIdOf(SECOND).toUpperCase()}`;
    expect(read(`${first}\n${lost}`)).toEqual(keysOf([FIRST], { lost: [SECOND] }));
    expect(read(`${first}\n${lost}\n${second}`)).toEqual(keysOf([FIRST, SECOND]));
  });
});

describe("the encryption settings", () => {
  it.each([
    [{ ONCEWARD_ENCRYPTION_KEYS: first }, "must be the path of a file, not its contents"],
    [{ ONCEWARD_ENCRYPTION_KEYS: path, ONCEWARD_ENCRYPTION_KEY_ID: first }, "not the key itself"],
    [{ ONCEWARD_ENCRYPTION_KEY_ID: "0123abcd" }, "ONCEWARD_ENCRYPTION_KEYS: is empty"],
  ])("reject %o without showing a key", (environment, text) => {
    const problems = problemsOf(() => loadSettings(environment));
    expect(problems).toEqual([expect.stringContaining(text)]);
    expect(problems[0]).not.toContain(first.slice(0, 8));
  });
});
