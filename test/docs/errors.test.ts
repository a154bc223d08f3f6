import { describe, expect, it } from "vitest";
import { ERRORS } from "../../src/base/errors.ts";
import { PROBLEMS, type ProblemName, problemText } from "../../src/proxy/http/problem.ts";
import { sources } from "../support/tree.ts";
import { page } from "./followed.ts";

const CODES = Object.keys(ERRORS).sort();

describe("the list of error codes", () => {
  it("has none that no part of the program uses", () => {
    const program = sources("src/**/*.ts").filter(({ path }) => path !== "src/base/errors.ts");
    const used = (code: string) => program.some(({ text }) => text.includes(`"${code}"`));
    // Bad input is refused through `invalid` of src/base/errors.ts.
    expect(CODES.filter((code) => code !== "INVALID_ARGUMENT" && !used(code))).toEqual([]);
  });
});

describe("the `type` URL of an HTTP error", () => {
  // `Object.keys` loses the type of the keys.
  it.each(Object.keys(PROBLEMS) as ProblemName[])("leads to a row with the status of %s", (name) => {
    const { type, status } = JSON.parse(problemText({ name, detail: "" }).text);
    const [, path = "", anchor] = /\/(docs\/(?:guard|webhooks)\.md)#(.+)$/.exec(type) ?? [];
    const rows = page(path).split("\n");
    expect(rows.find((row) => row.includes(`<a id="${anchor}"></a>`))).toContain(`| ${status} |`);
  });
});
