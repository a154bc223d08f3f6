import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { openWebhookLab, sendNow, type WebhookLab } from "../../support/webhook-lab.ts";

let lab: WebhookLab;
beforeAll(async () => {
  lab = await openWebhookLab([
    { path: "/newer", scheme: "stripe", stream: "json:/order", sequence: "json:/at", order: "newer", wait: "20s" },
    { path: "/next", scheme: "stripe", stream: "json:/order", sequence: "json:/number", order: "next", wait: "20s" },
    {
      path: "/next/impatient",
      scheme: "stripe",
      stream: "json:/order",
      sequence: "json:/number",
      order: "next",
      wait: "0s",
    },
  ]);
});
afterAll(() => lab.stop());
beforeEach(() => {
  lab.answer = (_received, response) => void response.end("done");
});

let last = 0;
/** An id or an order that no other test has. */
const fresh = () => `n${++last}`;
/** What the service got about an order. */
const about = (order: string) =>
  lab.received.map(({ body }) => JSON.parse(String(body))).filter((body) => body.order === order);

describe("events about one thing, of which the newer counts", () => {
  const send = (order: string, at: string | number) =>
    lab.deliver("/newer", sendNow("stripe", { id: fresh(), order, at }));

  it("leave out those that are older than the last one", async () => {
    const order = fresh();
    const instants = [
      "2026-12-24T20:00:05Z",
      "2026-12-24T20:00:03Z",
      "2026-12-24T21:00:05.5+01:00",
      "2026-12-24T20:00:05Z",
    ];
    for (const at of instants) expect((await send(order, at)).status).toBe(200);
    expect(about(order).map(({ at }) => at)).toEqual([instants[0], instants[2]]);
  });

  it("all reach the service where they are of one second", async () => {
    const order = fresh();
    const statuses = await Promise.all([1, 2, 3, 4].map(() => send(order, 1_798_000_000)));
    expect(statuses.map(({ status }) => status)).toEqual([200, 200, 200, 200]);
    expect(about(order)).toHaveLength(4);
  });

  it("reach the service one after the other", async () => {
    const order = fresh();
    let [running, most] = [0, 0];
    lab.answer = async (_received, response) => {
      most = Math.max(most, ++running);
      await new Promise((resolve) => setTimeout(resolve, 20));
      running--;
      response.end();
    };
    await Promise.all([10, 11, 12].map((at) => send(order, at)));
    expect(most).toBe(1);
  });

  it("are refused where they do not say when they happened", async () => {
    const response = await send(fresh(), "yesterday");
    expect([response.status, await response.json()]).toEqual([
      422,
      expect.objectContaining({ detail: expect.stringContaining("no number or timestamp at json:/at") }),
    ]);
  });

  it("are not ordered where they are about nothing", async () => {
    const id = fresh();
    expect((await lab.deliver("/newer", sendNow("stripe", { id }))).status).toBe(200);
    expect(lab.received.filter(({ body }) => String(body).includes(`"${id}"`))).toHaveLength(1);
  });
});

describe("events about one thing that are numbered", () => {
  it("reach the service in their order, however they come", async () => {
    const order = fresh();
    const send = (number: number) => lab.deliver("/next", sendNow("stripe", { id: fresh(), order, number }));
    const all = await Promise.all([3, 1, 2].map(send));
    expect(all.map(({ status }) => status)).toEqual([200, 200, 200]);
    expect(about(order).map(({ number }) => number)).toEqual([1, 2, 3]);
  });

  it("come again if an earlier one is missing", async () => {
    const order = fresh();
    const early = await lab.deliver("/next/impatient", sendNow("stripe", { id: fresh(), order, number: 2 }));
    expect([early.status, early.headers.get("retry-after"), await early.json()]).toEqual([
      503,
      "10",
      expect.objectContaining({ detail: expect.stringMatching(/^An earlier event of this stream/), retryable: true }),
    ]);
  });
});
