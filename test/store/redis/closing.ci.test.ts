import { expect, it } from "vitest";
import { TOKEN_BYTES, TOKENS_KEY } from "../../../src/store/redis/scripts/keys.ts";
import { HAS_ENDED } from "../../../src/store/redis/shards/last-writes.ts";
import { address, beginCommand } from "../../support/commands.ts";
import { main, redisLab, SOON } from "../../support/redis-lab.ts";

const lab = redisLab();

it.each([
  { queued: "its first write", replicas: 0, before: 0 },
  { queued: "a write", replicas: 0, before: 1 },
  { queued: "a write behind a WAIT", replicas: 1, before: 1 },
])("records a clean end after $queued that was still queued, and rejects later ones", async ({ replicas, before }) => {
  const { master } = await lab.replicated(replicas);
  const store = await lab.open(main(master), replicas > 0 ? { durability: { kind: "replicas", replicas } } : {});
  await expect.poll(() => store.status().serving, SOON).toBe(true);
  const begin = () => store.begin(address(), beginCommand());
  const sent = Array.from({ length: before }, begin);
  await new Promise((resolve) => setImmediate(resolve));
  const queued = begin();
  const closed = store.close();
  for (const outcome of await Promise.all([...sent, queued])) expect(outcome.kind).toBe("started");
  await expect(begin()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
  await closed;
  const lastWrites = await lab.client(master).getBuffer(TOKENS_KEY);
  expect(lastWrites?.at(-TOKEN_BYTES)).toBe(HAS_ENDED[0]);
});
