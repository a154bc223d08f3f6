/** Runs the compose example's commands and environment as plain processes. Only the addresses are replaced. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { ensureCompose } from "../../scripts/support/compose.ts";
import { ROOT } from "../../scripts/support/run.ts";
import { linesOf, page } from "../docs/followed.ts";
import { OWN_NODE, succeed } from "../package/stranger.ts";
import { MAIN } from "../support/program.ts";
import { RedisServer } from "../support/redis-server.ts";
import { killAll, spawnSidecar, startProcess } from "../support/sidecar.ts";

/** A service as `docker-compose config` prints it. */
interface Service {
  readonly build?: { readonly context: string };
  readonly command: readonly string[] | null;
  readonly environment: Readonly<Record<string, string>>;
  readonly ports?: readonly { readonly host_ip: string; readonly published: string; readonly target: number }[];
  readonly working_dir?: string;
  readonly volumes?: readonly { readonly source: string; readonly target: string }[];
}

const [up = "", ...curls] = linesOf(page("docs/reference/guard.md"), "compose");
const ANY_PORT = "127.0.0.1:0";
let services: Readonly<Record<"guard-a" | "guard-b" | "shop" | "redis", Service>>;
let guards: readonly Service[];

beforeAll(async () => {
  const file = /^docker compose --file (\S+) up\b/.exec(up)?.[1] ?? "";
  const args = ["--file", join(ROOT, file), "config", "--format", "json"];
  ({ services } = JSON.parse(execFileSync(await ensureCompose(), args, { encoding: "utf8" })));
  guards = Object.values(services).filter(({ build }) => build !== undefined);
});
afterAll(killAll);

describe("the compose example", () => {
  it("connects its services to the addresses that they listen on, and publishes only the guards", () => {
    expect(guards).toEqual(Object.values(services).filter(({ ports }) => ports !== undefined));
    for (const { build, environment, ports = [] } of guards) {
      expect(`${build?.context}/`).toBe(ROOT);
      expect(ports.map(({ target }) => `0.0.0.0:${target}`)).toEqual([environment.ONCEWARD_HTTP_LISTEN]);
      expect(environment.ONCEWARD_HTTP_UPSTREAM?.replace(/^shop:/, "0.0.0.0:")).toBe(services.shop.environment.LISTEN);
    }
  });

  it("has settings that the sidecar accepts unchanged", async () => {
    const check = spawnSidecar(services["guard-a"].environment, [process.execPath, MAIN, "config", "--check"]);
    expect([(await check.exited).code, check.stderr()]).toEqual([
      0,
      expect.stringMatching(/^onceward: the configuration is valid.*\n$/),
    ]);
  });

  it("charges once per key through either guard, and after Redis is killed", async () => {
    const [program, ...args] = services.redis.command ?? [];
    expect(program).toBe("redis-server");
    const redis = await RedisServer.start({ args, tcp: true });
    onTestFinished(() => redis.remove());
    const { command, environment, volumes, working_dir } = services.shop;
    const folder = volumes?.find(({ target }) => target === working_dir)?.source ?? "";
    const shop = await startProcess({ ...environment, LISTEN: ANY_PORT }, ["env", "-C", folder, ...(command ?? [])]);
    const addresses: Record<string, string> = {
      "redis:6379": `127.0.0.1:${redis.port}`,
      "shop:3000": `127.0.0.1:${Object(shop.ready).listening.port}`,
      "0.0.0.0:8080": ANY_PORT,
    };
    const onLoopback = (text: string) =>
      text.replace(/[\w.-]+:\d+/g, (address) => addresses[address] ?? expect.fail(`nothing listens on ${address}`));
    const imageCommand = JSON.parse(/^CMD (.*)/m.exec(page("Dockerfile"))?.[1] ?? "");
    const urls: string[] = [];
    for (const guard of guards) {
      const env = Object.entries(guard.environment).map(([name, value]) => [name, onLoopback(value)]);
      const commandLine = [process.execPath, MAIN, ...(guard.command ?? imageCommand)] as const;
      const { ready } = await startProcess(Object.fromEntries(env), commandLine);
      for (const { host_ip, published } of guard.ports ?? []) addresses[`${host_ip}:${published}`] = ready.http;
      urls.push(`http://${ready.http}/charges`);
    }

    const printed = [];
    for (const line of curls) printed.push(await succeed({ folder, node: OWN_NODE }, "sh", "-c", onLoopback(line)));
    expect(printed).toEqual(["receipt 1\n", "receipt 1\n", "charges: 1\n"]);

    const keys = Array.from({ length: 10 }, (_, n) => `concurrent-${n}`);
    const charge = async (url: string, key: string) => {
      const headers = { authorization: "Bearer alice", "idempotency-key": key };
      return (await fetch(url, { method: "POST", headers })).text();
    };
    const chargeAll = () => Promise.all(urls.map((url) => Promise.all(keys.map((key) => charge(url, key)))));
    const [first, second] = await chargeAll();
    expect([second, new Set(first).size]).toEqual([first, keys.length]);
    await redis.restart();
    await expect.poll(chargeAll, { timeout: 30_000 }).toEqual([first, first]);
    expect(await (await fetch(urls[0] ?? "")).text()).toBe(`charges: ${1 + keys.length}\n`);
  });
});
