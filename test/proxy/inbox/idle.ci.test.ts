import { it } from "vitest";
import { callsOf, event, eventually, onBothStores, openLab, openReceiver, PATH } from "./lab.ts";

onBothStores("many idle queues", (store) => {
  it("are not polled for a busy queue of their target, and wake for another sidecar's change", async (context) => {
    const { expect } = context;
    const target = await openReceiver(context);
    const topics = Array.from({ length: 20 }, (_, n) => ({ name: `idle-${n}`, targets: ["a"] }));
    const lab = await openLab(context, store(), {
      webhook: { targets: ["a"] },
      targets: { a: { url: target.url, sign: "none", rate: "100/s" } },
      file: { topics },
      isPaused: true,
      // This jitter puts the next poll of an empty queue far beyond the test.
      override: () => ({ random: () => 10_000 }),
    });
    const inbox = await lab.inbox();
    const steps = callsOf(inbox, "step");
    await lab.accept(event("a"), event("b"));
    await inbox.setPaused(lab.queue("a"), true);
    await lab.dispatch();
    await eventually(() => steps.length > topics.length);
    await inbox.setPaused(lab.queue("a"), false);
    await lab.settled();
    expect(target.ids().sort()).toEqual(["a", "b"]);
    expect(steps.filter(([{ source }]) => source !== PATH)).toHaveLength(topics.length);
  });
});
