/** Checks the lists that readers copy into `ambiguousOn`. A missing status can repeat a charge. */
import { expect, it } from "vitest";
import { RETRYABLE_STATUSES } from "../../clients/typescript/src/received.ts";
import { page } from "./followed.ts";

/** The statuses that free a key, and 409, which would be stored while the provider's charge is still running. */
const STATUSES = [...RETRYABLE_STATUSES, 409].toSorted();

it.each([
  ["docs/reference/provider-errors.md", "oncewardhttp.AmbiguousOn("],
  ["docs/reference/provider-errors.md", ".ambiguousOn("],
  ["docs/reference/provider-errors.md", "onceward.filter.ambiguous-on="],
  ["clients/go/servers.md", "oncewardhttp.AmbiguousOn("],
  ["clients/java/spring.md", ".ambiguousOn("],
])("%s lists every status after %s", (path, option) => {
  const lists = page(path).match(new RegExp(`(?<=${RegExp.escape(option)})[\\d, ]+`, "g"));
  expect(lists?.map((list) => list.split(",").map(Number))).toEqual([STATUSES]);
});
