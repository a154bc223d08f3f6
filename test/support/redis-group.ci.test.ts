import { expect, it, vi } from "vitest";
import { hasRedisVersion } from "../../scripts/support/redis-versions.ts";
import { eventually } from "./eventually.ts";
import { redisLab } from "./redis-lab.ts";

const lab = redisLab();
// From Redis 7.2 on, WAIT ignores the writes of other connections.
const version = "redis-8.8";

it.skipIf(!hasRedisVersion(version))("waits until a replica has another connection's write", async () => {
  const { group, master, replicas } = await lab.replicated(1, { version });
  const replica = replicas[0]!;
  replica.hold();
  await lab.client(master).set("key", "value");
  const [polls, done] = [vi.spyOn(group, "info"), vi.fn()];
  const replicated = group.replicated(master, 1).then(done);
  await eventually(() => done.mock.calls.length > 0 || polls.mock.calls.length > 3);
  expect(done).not.toHaveBeenCalled();
  replica.letGo();
  await replicated;
  expect(await lab.client(replica).get("key")).toBe("value");
});
