import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ROOT } from "../../scripts/support/run.ts";

const PAGES = ["README.md", "docs/*.md", "docs/reference/*.md", "clients/*/*.md", "clients/go/example_test.go"];
const EXAMPLES = "{examples,src/demo}/**/*.{md,ts,py,go,java}";
/** The start of a client, or of something else that applies to effects that a reader adds later. */
const SHARED =
  /(Client|openOnceward|Onceward\.builder|onceward\.(Dial|New)|\.use|\.register|add_middleware|APIRouter)\(/;

it("no example sets repeatable on a whole client, application or router", () => {
  const files = globSync([...PAGES, EXAMPLES], { cwd: ROOT });
  expect(files).toContain("examples/python/payments.py");
  const found = files.flatMap((file) =>
    readFileSync(join(ROOT, file), "utf8")
      .split("\n")
      // A consumer may create its client in the call that has its own options.
      .filter((line) => SHARED.test(line) && /repeatable/i.test(line) && !/\bconsume\(/.test(line))
      .map((line) => `${file}: ${line}`),
  );
  expect(found).toEqual([]);
});
