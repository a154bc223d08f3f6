import { expect, it } from "vitest";
import { drawPlan, PREREQUISITES, PROCEDURES, type Procedure } from "./plan.ts";

it("draws every procedure once and after its prerequisites, in an order that depends only on the seed", () => {
  const orders = Array.from({ length: 50 }, (_, seed) => drawPlan(seed).order);
  for (const order of orders) {
    expect(order.toSorted()).toEqual(PROCEDURES.toSorted());
    const isEarly = (name: Procedure, n: number) => PREREQUISITES[name].some((other) => order.indexOf(other) > n);
    expect(order.filter(isEarly)).toEqual([]);
  }
  expect(new Set(orders.map(String)).size).toBe(orders.length);
  expect(drawPlan(7).order).toEqual(orders[7]);
});

it.for<[Procedure[], object]>([
  [PROCEDURES, { version: "released", store: "redis" }],
  [["rollback"], { version: "current", store: "redis" }],
  [["postgres-password"], { version: "current", store: "postgres" }],
  [["move", "postgres-password"], { store: "redis" }],
])("starts the deployment as %s needs it", ([only, start]) => {
  expect(drawPlan(1, only)).toMatchObject(start);
});
