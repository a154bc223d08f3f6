import { once } from "node:events";
import { expect, it } from "vitest";
import { durationMs } from "../../../src/base/units.ts";
import { newDriver } from "../../../src/store/redis-client/driver.ts";
import { parseRedisUrl } from "../../../src/store/redis-client/url.ts";
import { redisLab } from "../../support/redis-lab.ts";

const lab = redisLab();

it("the Redis driver survives several errors on one socket, as when a TLS handshake is aborted", async () => {
  const timeout = durationMs(10_000);
  const redis = newDriver({
    endpoint: parseRedisUrl((await lab.server()).url()),
    commandTimeout: timeout,
    connectTimeout: timeout,
    random: Math.random,
    onReady: () => {},
    onDown: () => {},
  });
  await redis.connect();
  await new Promise((resolve) => setImmediate(resolve));
  const ended = once(redis, "end");
  redis.disconnect();
  const hidden = Object.assign(new Error("read ECONNRESET"), { syscall: "read" }); // the driver does not report it
  for (const error of [hidden, hidden]) expect(() => redis.stream.emit("error", error)).not.toThrow();
  await ended;
});
