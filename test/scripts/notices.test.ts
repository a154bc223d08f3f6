import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { NATIVE, noticesOf, withNeeds } from "../../scripts/support/packages.ts";
import { ROOT } from "../../scripts/support/run.ts";

it.for(["LICENSE", "deps/leveldb/leveldb-1.20/LICENSE", "deps/snappy/snappy/COPYING"])(
  "the notices for the embedded store's addon contain its %s",
  (file) => {
    const text = readFileSync(join(ROOT, "node_modules/classic-level", file), "utf8");
    expect(noticesOf(withNeeds(NATIVE))).toContain(text.trim());
  },
);
