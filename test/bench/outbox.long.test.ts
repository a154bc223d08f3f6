import { expect, it } from "vitest";
import { tablesOf } from "../../bench/outbox/report.ts";
import { Target } from "../../bench/outbox/target.ts";

it("counts the missing events, and fails if one arrives twice", async () => {
  using target = new Target();
  const url = await target.listen();
  const deliver = (id: number) => fetch(url, { method: "POST", body: JSON.stringify({ id }) });
  expect([target.expect(2), target.expect(1)]).toEqual([0, 2]);
  await deliver(2);
  expect(target.missing()).toBe(2);
  await deliver(2);
  expect(() => target.missing()).toThrow("event 2 arrived twice");
});

it("compares rates with the baseline, and a large backlog with the store's small one", () => {
  const single = {
    streams: [{ seconds: 0.25, waitSeconds: 0.05 }],
    delaysMs: Array.from({ length: 101 }, (_, n) => 100 - n),
  };
  const large = { seconds: 22, cpuUs: 27_000, peakMb: 150 };
  const variants = [
    { name: "Graphile Worker", samples: [{ seconds: 1, cpuUs: 1000 }], ...single, large: undefined },
    { name: "Redis", samples: [{ seconds: 2, cpuUs: 3000 }], ...single, large },
  ];
  const lastRows = tablesOf(variants, { small: 100, large: 1000, stream: 5 }).map((text) => text.split("\n").at(-1));
  expect(lastRows.map((row) => row?.replace(/ +/g, " "))).toEqual([
    "| Redis | 50 | 0.50 (0.50–0.50) | 30 |",
    "| Redis | 50 | 95 |",
    "| Redis | 20 | 50 | 0.20 |",
    "| Redis | 11.0 | 9.0 | 150 |",
  ]);
});
