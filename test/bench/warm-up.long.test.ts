import { expect, it } from "vitest";
import { type Variant, variantsNamed } from "../../bench/side-by-side/variants.ts";
import { itemsToWarmUp } from "../../bench/side-by-side/warm-up.ts";

const WARM_UP = { batches: 3000, single: 600, embedded: 1500 };

function variant(name: string): Variant {
  const [found] = variantsNamed([name]);
  if (found === undefined) throw new Error(`there is no variant ${name}`);
  return found;
}

it.each([
  ["a batch", "redis-batch", 0, 3000],
  ["a single call", "redis", 0, 600],
  ["a single call on the embedded store", "embedded", 0, 1500],
  ["a duplicate whose process has answered new keys", "client-replay", 300, 300],
  ["a single call after batches", "redis", 3000, 200],
])("%s is warmed up by items", (_, name, before, wanted) => {
  expect(itemsToWarmUp(variant(name), WARM_UP, before)).toBe(wanted);
});
