import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { eventually } from "../support/eventually.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder, killAll, type RunningSidecar, startProcess } from "../support/sidecar.ts";
import { onceward } from "./process.ts";

/** The discard port (RFC 863), on which nothing normally listens. */
const UNUSED_ADDRESS = "127.0.0.1:9";

const folder = freshFolder();
let sidecar: RunningSidecar;
let redis: RedisServer;
/** A sidecar whose Redis is gone. It responds, but is not ready. */
let withoutRedis: RunningSidecar;
beforeAll(async () => {
  sidecar = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` });
  redis = await RedisServer.start();
  withoutRedis = await startProcess({ ONCEWARD_STORE: redis.url(0) });
  await redis.remove();
  const isUnready = async () => (await onceward(["check", "--address", withoutRedis.ready.listen])).code === 1;
  await eventually(isUnready, { timeout: 25_000 });
});
afterAll(async () => {
  await killAll();
  folder.remove();
});

describe("onceward check", () => {
  it("exits with 0 for a ready sidecar", async () => {
    const ended = await onceward(["check"], { env: { ONCEWARD_ADDRESS: sidecar.ready.listen } });
    expect(ended).toEqual({ code: 0, stdout: "serving\n", stderr: "" });
  });

  it("exits with 1 and prints the reason for a sidecar that is not ready", async () => {
    const ended = await onceward(["check", "--address", withoutRedis.ready.listen]);
    const why = `shard main: nothing is listening at ${redis.socket} (ENOENT): start Redis, or fix ONCEWARD_STORE`;
    expect(ended).toEqual({ code: 1, stdout: `not serving\n${why}\n`, stderr: "" });
  });

  it("checks a single service with --service", async () => {
    const ask = (service: string) =>
      onceward(["check", "--json", "--address", sidecar.ready.listen, "--service", service]);
    const lease = await ask("onceward.v1.LeaseService");
    expect(lease.code).toBe(0);
    expect(JSON.parse(lease.stdout)).toMatchObject({ service: "onceward.v1.LeaseService", condition: "serving" });
    const none = await ask("onceward.v1.NoService");
    expect([none.code, JSON.parse(none.stdout).condition]).toEqual([1, "no such service"]);
  });

  it("exits with 69 and names the address if there is no response", async () => {
    const { code, stdout, stderr } = await onceward(["check", "--address", UNUSED_ADDRESS]);
    expect([code, stdout]).toEqual([69, ""]);
    expect(stderr).toContain(`no response from ${UNUSED_ADDRESS}`);
  });
});

describe("onceward wait", () => {
  it("exits with 0 if the sidecar is already ready", async () => {
    const ended = await onceward(["wait", "--address", sidecar.ready.listen]);
    expect(ended).toEqual({ code: 0, stdout: "", stderr: "" });
  });

  it("waits until a sidecar has started", async () => {
    const socket = `unix:${folder.path}/late.sock`;
    const waiting = onceward(["wait", "--address", socket, "--for", "25s"]);
    const late = await startProcess({ ONCEWARD_LISTEN: socket, ONCEWARD_STORE: `embedded:${folder.path}/late` });
    expect(await waiting).toEqual({ code: 0, stdout: "", stderr: "" });
    late.signal("SIGTERM");
    expect(await late.exited).toMatchObject({ code: 0 });
  });

  it("exits with 69 when --for expires, and reports the sidecar's last status", async () => {
    const nobody = await onceward(["wait", "--address", UNUSED_ADDRESS, "--for", "2s"]);
    expect(nobody.code).toBe(69);
    expect(nobody.stderr).toContain(`the sidecar at ${UNUSED_ADDRESS} was not ready within 2s: `);
    expect(nobody.stderr).toContain("ECONNREFUSED");
    const unready = await onceward(["wait", "--address", withoutRedis.ready.listen, "--for", "2s"]);
    expect(unready.code).toBe(69);
    expect(unready.stderr).toContain("reports not ready");
  });

  it("with --live accepts a sidecar that responds but is not ready", async () => {
    expect((await onceward(["wait", "--live", "--address", withoutRedis.ready.listen, "--for", "25s"])).code).toBe(0);
    expect((await onceward(["wait", "--live", "--address", UNUSED_ADDRESS, "--for", "2s"])).code).toBe(69);
  });
});
