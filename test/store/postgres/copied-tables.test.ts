import { expect, it } from "vitest";
import { page } from "../../docs/followed.ts";

/** The tables that read.ts does not name, each with the reason. */
const OTHERS = {
  heads: "read.ts reads it through readHeads",
  meta: "source.ts carries its format and losses",
  writers: "describes the sidecars of this database",
  run: "detects a recovery of this database",
  paces: "rate limits start again",
};

it("a copy reads every table of the schema, or leaves it out for a reason", () => {
  const names = (file: string, pattern: RegExp) => new Set(page(`src/store/postgres/${file}`).match(pattern));
  const tables = names("schema.sql", /(?<=CREATE [\w ]*TABLE [\w ]*onceward\.)\w+/gi);
  const read = names("copy/read.ts", /(?<=FROM onceward\.)\w+/g);
  expect(tables.difference(read)).toEqual(new Set(Object.keys(OTHERS)));
});
