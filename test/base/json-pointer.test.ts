import { describe, expect, it } from "vitest";
import { formatJsonPointer, parseJsonPointer, valueAtPointer } from "../../src/base/json-pointer.ts";

describe("a JSON pointer", () => {
  it("is parsed and formatted with its escapes", () => {
    expect(parseJsonPointer("/a~1b/~01/")).toEqual(["a/b", "~1", ""]);
    expect(formatJsonPointer(["a/b", "~1", ""])).toBe("/a~1b/~01/");
  });

  it.each(["", "id", "/a~", "/a~2"])("is not %j", (text) => {
    expect(parseJsonPointer(text)).toBeUndefined();
  });

  it("finds fields and elements, and nothing that the document does not contain", () => {
    const find = (...pointer: string[]) => valueAtPointer({ items: ["first"] }, pointer);
    expect(find("items", "0")).toBe("first");
    for (const missing of [["items", "length"], ["items", "00"], ["items", "0", "0"], ["constructor"]]) {
      expect(find(...missing)).toBeUndefined();
    }
  });
});
