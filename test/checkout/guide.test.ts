import { expect, it } from "vitest";
import { page } from "../docs/followed.ts";

const withoutIndents = (code: string) => code.replace(/^[\t ]+/gm, "");

it("the guide shows the charge step as each example has it", () => {
  const text = page("docs/checkout.md") + page("docs/reference/checkout.md");
  const blocks = [...text.matchAll(/<!-- source: (\S+) -->\n```\w+\n(.*?)```/gs)];
  expect(blocks.map(([, path = ""]) => path.split("/")[2])).toEqual(["typescript", "python", "go", "java"]);
  for (const [, path = "", code = ""] of blocks) expect(withoutIndents(page(path))).toContain(withoutIndents(code));
});
