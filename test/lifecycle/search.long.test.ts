import { expect, it } from "vitest";
import { FURTHER } from "./scenarios.ts";
import { surprisesOf } from "./search.ts";

it.for(Object.entries(FURTHER))("breaks exactly the listed promises: %s", { timeout: 1_200_000 }, ([, scenario]) => {
  expect(surprisesOf(scenario)).toEqual({});
});
