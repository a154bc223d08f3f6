import { describe, expect, it } from "vitest";
import { FAULT_NAMES } from "../../src/demo/faults.ts";
import { changed, digestOf, loadPayloads, makePlan, type Plan, rewritten } from "../../src/demo/webhooks.ts";

const PAYLOADS = loadPayloads();
const OPTIONS = { seed: 7, events: 200, copies: 3 };

/** What is planned, without the ids, which are always fresh. */
function outline({ events, deliveries }: Plan) {
  return [
    events.map(({ webhook, fault }) => [webhook.body, fault]),
    deliveries.map(({ event, body }) => [events.indexOf(event), body]),
  ];
}

describe("the demo's plan", () => {
  it("is the same for the same seed but for its ids, and another for another", () => {
    const [first, second] = [makePlan(OPTIONS, PAYLOADS), makePlan(OPTIONS, PAYLOADS)];
    expect(outline(first)).toEqual(outline(second));
    expect(first.events[0]?.webhook.id).not.toBe(second.events[0]?.webhook.id);
    expect(outline(makePlan({ ...OPTIONS, seed: 8 }, PAYLOADS))).not.toEqual(outline(first));
  });

  it.each([12, 200])("has every kind of fault among %i events", (events) => {
    const plan = makePlan({ ...OPTIONS, events }, PAYLOADS);
    expect(new Set(plan.events.flatMap(({ fault }) => fault ?? []))).toEqual(new Set(FAULT_NAMES));
  });

  it("sends every event as often as it was asked to", () => {
    const times = Map.groupBy(makePlan(OPTIONS, PAYLOADS).deliveries, ({ event }) => event);
    expect([...times.values()].map(({ length }) => length)).toEqual(Array.from({ length: 200 }, () => 3));
  });

  it("sends some events a second time before the first can be answered, and some much later", () => {
    const { events, deliveries } = makePlan({ ...OPTIONS, copies: 2 }, PAYLOADS);
    const sent = deliveries.map(({ event }) => event);
    const distances = events.map((event) => sent.lastIndexOf(event) - sent.indexOf(event));
    expect(distances.filter((distance) => distance === 1).length).toBeGreaterThan(40);
    expect(distances.filter((distance) => distance > 20).length).toBeGreaterThan(40);
  });

  it("uses every payload once before it uses one again", () => {
    const { events } = makePlan({ ...OPTIONS, events: PAYLOADS.length }, PAYLOADS);
    expect(events.map(({ webhook }) => webhook.body).sort()).toEqual(PAYLOADS.map(({ body }) => body).sort());
    expect(makePlan({ ...OPTIONS, events: 400 }, PAYLOADS).events.length).toBe(400);
  });
});

describe("the demo's payloads", () => {
  it("are the real ones, by name and by whose they are", () => {
    expect(PAYLOADS.length).toBeGreaterThan(300);
    for (const { name, about } of PAYLOADS) expect(`${name} ${about}`).toMatch(/^[a-z_\d]+(\.[\w-]+)? \S+$/);
    expect(PAYLOADS.map(({ name }) => name)).toContain("issues.opened");
  });

  it("keep their digest when another program writes the members in another order", () => {
    for (const { body } of PAYLOADS) {
      expect(rewritten(body)).not.toBe(body);
      expect(digestOf(rewritten(body))).toBe(digestOf(body));
    }
  });

  it("have another digest when their content is changed", () => {
    for (const { body } of PAYLOADS) expect(digestOf(changed(body))).not.toBe(digestOf(body));
  });
});
