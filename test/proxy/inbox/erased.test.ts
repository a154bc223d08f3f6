import { expect, it } from "vitest";
import { eventIdIn } from "../../../src/domain/inbox/entry.ts";
import { event, eventually, openLab } from "./lab.ts";

it("does not send an event that was discarded and erased between its claim and its Begin", async (context) => {
  const lab = await openLab(context, undefined, { isPaused: true });
  await lab.accept(event("a"));
  const { store } = lab.deps;
  const inbox = await lab.inbox();
  const { items } = await inbox.list(lab.queue(), "waiting", { limit: 1, cursor: "" });
  const { entry } = items[0] ?? expect.unreachable();
  const begin = store.begin.bind(store);
  store.begin = async (...given) => {
    await inbox.step(lab.queue(), { results: [{ kind: "done", entry }], count: 0 });
    await inbox.erase(lab.queue(), eventIdIn(entry));
    return begin(...given);
  };
  await lab.dispatch();
  await eventually(() => lab.metrics().deliveries.corrupt + lab.metrics().deliveries.delivered > 0);
  expect(lab.upstream.received).toEqual([]);
});
