import { describe, expect, it } from "vitest";
import { ERRORS } from "../../src/base/errors.ts";
import { sources } from "../support/tree.ts";

const CODES = Object.keys(ERRORS).sort();

describe("the list of error codes", () => {
  it("has none that no part of the program uses", () => {
    const program = sources("src/**/*.ts").filter(({ path }) => path !== "src/base/errors.ts");
    const used = (code: string) => program.some(({ text }) => text.includes(`"${code}"`));
    // Bad input is refused through `invalid` of src/base/errors.ts.
    expect(CODES.filter((code) => code !== "INVALID_ARGUMENT" && !used(code))).toEqual([]);
  });
});
