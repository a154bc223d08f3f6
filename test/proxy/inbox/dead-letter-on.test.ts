/** A target's `dead_letter_on`. */
import { expect, it } from "vitest";
import { ORDERS, onBothStores, POLL } from "../../service/inbox/lab.ts";
import { WHO } from "../../support/operator.ts";

const TARGET = { dead_letter_on: [410, 422], max_attempts: 0 };
const REDRIVE = { ...ORDERS, ...WHO };
const invalid = ({ body }: { body: Buffer }) => (String(body).startsWith("invalid") ? 422 : 200);

onBothStores("dead_letter_on", (open) => {
  it("makes an ordinary dead letter after one request, and the stream continues", async () => {
    const lab = await open({ target: TARGET });
    lab.respond = invalid;
    lab.responseBody = () => "no such account";
    for (const key of ["first", "invalid", "last"]) await lab.enqueue(key, "s");
    await lab.settle({ dead: 1 });
    expect(lab.receiver.received.map(({ body }) => String(body))).toEqual(["first", "invalid", "last"]);
    const { deliveries } = await lab.call("ListDeliveries", { ...ORDERS, state: "DEAD" });
    const lastError = expect.stringMatching(/^the target returned 422/);
    expect(deliveries).toMatchObject([{ key: "invalid", attempts: 1, lastError }]);

    await lab.call("Redrive", REDRIVE);
    await expect.poll(() => lab.receiver.received.length, POLL).toBe(4);
    await lab.settle({ dead: 1 });
    lab.respond = () => 200;
    await lab.call("Redrive", REDRIVE);
    await lab.settle();
    expect(lab.receiver.attempts().slice(3)).toEqual(["@2", "@2"]);
  });

  it("still blocks a stream under order: next", async () => {
    const lab = await open({ topic: { order: "next" }, target: TARGET });
    lab.respond = invalid;
    await lab.enqueue("invalid", "s", 1);
    await lab.enqueue("second", "s", 2);
    await lab.settle({ dead: 1, parked: 1 });
    lab.respond = () => 200;
    await lab.call("Redrive", REDRIVE);
    await lab.settle();
    expect(lab.bodies()).toEqual(["invalid", "second"]);
  });

  it("retries another status, and a listed one with Retry-After", async () => {
    const lab = await open({ target: TARGET });
    const statuses = [400, 422, 500, 422];
    lab.receiver.respond = (_, response) => {
      if (statuses.length === 3) response.setHeader("Retry-After", "0");
      return statuses.shift();
    };
    await lab.enqueue("e1");
    await lab.settle({ dead: 1 });
    expect(lab.receiver.attempts()).toEqual(["@1", "@2", "@3", "@4"]);
  });

  it("does not open the breaker, even for 410", async () => {
    const lab = await open({ target: { ...TARGET, breaker_failures: 1 } });
    lab.respond = () => 410;
    await lab.enqueue("e1");
    await lab.settle({ dead: 1 });
    const messages = lab.logged.map(({ msg }) => msg).join();
    expect(messages).toContain("became a dead letter");
    expect(messages).not.toContain("breaker");
  });
});
