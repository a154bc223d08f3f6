/** Webhooks that are rejected, or have to wait, before they reach the store. */
import { expect, it } from "vitest";
import type { Sent } from "../../support/webhook-senders.ts";
import { event, eventually, type Lab, openLab, PATH } from "./lab.ts";

const file = { http: { body_max: "1MiB", body_memory: "1MiB" } };
const large = (id: string) => event(id, { text: "x".repeat(600_000) });
const counted = (lab: Lab) => lab.deps.inboxCounters.source(PATH).events;
const logged = (id: string, result: string, detail: RegExp) =>
  expect.objectContaining({
    msg: "rejected a webhook",
    webhook: PATH,
    id,
    result,
    detail: expect.stringMatching(detail),
  });

async function postChunked(lab: Lab, { headers, body }: Sent): Promise<number> {
  const init = { method: "POST", headers, body: new Blob([new Uint8Array(body)]).stream(), duplex: "half" } as const;
  return (await fetch(lab.url, init)).status;
}

/** Makes the store hold every new event, and with it the event's body memory, until `release` is called. */
async function blockStore(lab: Lab) {
  const [inbox, { promise, resolve }] = [await lab.inbox(), Promise.withResolvers<void>()];
  const add = inbox.add.bind(inbox);
  const store = { calls: 0, release: resolve };
  inbox.add = async (...args) => {
    store.calls++;
    await promise;
    return add(...args);
  };
  return store;
}

it.concurrent("accepts a burst that exceeds the body memory, one event after another", async (context) => {
  const lab = await openLab(context, undefined, { file, webhook: { wait: "30s" } });
  const store = await blockStore(lab);
  const burst = [..."abcd"].map(async (id) => (await lab.post(large(id))).status);
  await eventually(() => expect(store.calls).toBe(1));
  burst.push(postChunked(lab, large("e")));
  // A small event is not held up by the large ones.
  burst.push(lab.post(event("f")).then(({ status }) => status));
  await eventually(() => expect(store.calls).toBe(2));
  store.release();
  expect(await Promise.all(burst)).toEqual([200, 200, 200, 200, 200, 200]);
  await lab.settled();
  expect(lab.upstream.ids().sort().join("")).toBe("abcdef");
});

it.concurrent("logs and counts an event that finds no memory within wait, and frees its memory", async (context) => {
  const lab = await openLab(context, undefined, { file, webhook: { wait: "100ms" } });
  const store = await blockStore(lab);
  const first = lab.post(large("a"));
  await eventually(() => expect(store.calls).toBe(1));
  expect([(await lab.post(large("b"))).status, await postChunked(lab, large("c"))]).toEqual([503, 503]);
  for (const id of "bc") expect(lab.logged).toContainEqual(logged(id, "unavailable", /http\.body_memory/));
  expect(counted(lab)).toMatchObject({ unavailable: 2 });
  store.release();
  await first;
  await lab.accept(event("d", { text: "x".repeat(1024 * 1024 - 100) }));
});

it.concurrent("logs and counts a body that is too large, and a wrong signature", async (context) => {
  const lab = await openLab(context, undefined, { file });
  const huge = (id: string) => event(id, { text: "x".repeat(1_100_000) });
  expect([(await lab.post(huge("a"))).status, await postChunked(lab, huge("b"))]).toEqual([413, 413]);
  expect(await lab.post({ ...event("c"), body: Buffer.from("{}") })).toMatchObject({ status: 403 });
  for (const id of "ab") expect(lab.logged).toContainEqual(logged(id, "too_long", /http\.body_max/));
  expect(lab.logged).toContainEqual(logged("c", "wrong_signature", /secret/));
  expect(counted(lab)).toMatchObject({ too_long: 2, invalid: 1, accepted: 0 });
});
