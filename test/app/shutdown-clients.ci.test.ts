import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { JAVA_MS_MAX } from "../clients/java/java.ts";
import { type Command, callerCommand, LANGUAGES, startCaller } from "../network/callers.ts";
import { RedisServer } from "../support/redis-server.ts";
import { writeCredentials } from "../support/secured.ts";
import { freshFolder } from "../support/sidecar.ts";
import { openBalancer, start } from "./shutdown.ts";

/** Effects take 1.5 s, so some are always running. */
const INTERVAL_MS = 100;

const folder = freshFolder();
const files = writeCredentials(`${folder.path}/credentials`);
const TLS = {
  ONCEWARD_TLS_CERTIFICATE: files.server.good.certificate,
  ONCEWARD_TLS_PRIVATE_KEY: files.server.good.privateKey,
};
let redis: RedisServer;
beforeAll(async () => {
  redis = await RedisServer.start();
});
afterAll(async () => {
  await redis.remove();
  folder.remove();
});

describe.each(LANGUAGES)("the %s client behind a TCP balancer", (language) => {
  let command: Command;
  beforeAll(async () => {
    command = await callerCommand(language, folder.path);
  }, JAVA_MS_MAX);

  it.each(["plaintext", "TLS"])("moves off a stopping sidecar under steady traffic, in %s", async (transport) => {
    const isTls = transport === "TLS";
    const env = { ONCEWARD_STORE: redis.url(), ONCEWARD_DRAIN: "30s", ...(isTls && TLS) };
    const old = await start(isTls ? env : { ...env, ONCEWARD_LISTEN: `unix:${folder.path}/${language}.sock` });
    const [next, balancer] = [await start(env), await openBalancer(old.listen)];
    // Both send every key, so that the Begin of one waits for the other.
    const callers = [1, 2].map(() =>
      startCaller(isTls ? ["env", `ONCEWARD_CALLER_CA=${files.ca}`, ...command] : command),
    );
    for (const caller of callers) onTestFinished(caller.stop);
    const keys: string[] = [];
    const outcomes: Promise<string>[] = [];
    const charge = () => {
      const key = `${language}-${transport}-${keys.length}`;
      keys.push(key);
      outcomes.push(...callers.map((caller) => caller.charge(`${isTls ? "https://" : ""}${balancer.address}`, key)));
    };
    const chargeUntil = async (isDone: () => boolean) => {
      for (; !isDone(); await sleep(INTERVAL_MS)) charge();
    };
    const ran = () => callers.flatMap((caller) => caller.ran);
    await chargeUntil(() => ran().length >= 5);
    balancer.backend = next.listen;
    let hasStopped = false;
    void old.stop().then(() => (hasStopped = true));
    // A client that stayed would keep the sidecar running until it rejects Begin, after 28 s.
    const endsAt = performance.now() + 20_000;
    await chargeUntil(() => hasStopped || performance.now() > endsAt);
    expect(hasStopped).toBe(true);
    expect(new Set(await Promise.all(outcomes))).toEqual(new Set(["ok"]));
    expect(ran().sort()).toEqual(keys.sort());
  });
});
