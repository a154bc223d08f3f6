import { readFileSync } from "node:fs";
import { afterAll, afterEach, describe, expect, it } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import type { RecordAddress__Output } from "../../../src/api/gen/onceward/v1/RecordAddress.ts";
import { fetchConsole } from "../../support/console-files.ts";
import { type Client, openClient } from "../../support/grpc.ts";
import { openSession } from "../../support/session.ts";
import { killAll } from "../../support/sidecar.ts";
import { fresh } from "../../support/wire.ts";
import { guardedPod, preStopOf } from "../injector/hooks.ts";
import { endContainers, removeContainers, spawnContainer, startContainer, USER, volume } from "./support/container.ts";

const DATA = "/var/lib/onceward";
const GOOD_END = { code: 0, signal: null };
const clients: Client[] = [];

function clientOf({ ready }: { readonly ready: { readonly listen: string } }): Client {
  const client = openClient(ready.listen);
  clients.push(client);
  return client;
}

afterEach(async () => {
  for (const client of clients.splice(0)) client.close();
  endContainers();
  await killAll();
});
afterAll(() => removeContainers());

/** Runs one effect, and tells what a caller was told. */
async function charge(client: Client, address: RecordAddress__Output): Promise<string> {
  const { outcome, attempt } = await client.begin({ address });
  if (attempt === null) return outcome;
  const result = { body: Buffer.from("charged") };
  const done = await client.complete({ address, fencingToken: attempt.fencingToken, kind: "SUCCEEDED", result });
  return done.outcome;
}

describe("a container of the image", () => {
  it("serves as the first process, as nobody, with no capability and a filter of system calls", async () => {
    const container = await startContainer({ volumes: { [DATA]: volume() } });
    expect(await charge(clientOf(container), fresh())).toBe("STORED");
    const status = readFileSync(`/proc/${container.pid()}/status`, "utf8");
    const line = (name: string) => new RegExp(`^${name}:\\s+(.*)$`, "m").exec(status)?.[1];
    expect(line("Uid")?.split("\t")).toEqual(Array(4).fill(String(USER)));
    expect(line("NSpid")?.split("\t").at(-1)).toBe("1");
    expect([line("CapEff"), line("CapBnd"), line("NoNewPrivs"), line("Seccomp")]).toEqual([
      "0000000000000000",
      "0000000000000000",
      "1",
      "2",
    ]);
  });

  it.each([
    ["a read-only root", true, "EROFS"],
    ["a root that could be written to", false, "EACCES"],
  ])("writes nowhere but in its volume: %s", async (_what, readOnlyRootFilesystem, refusal) => {
    const container = await startContainer({ volumes: { [DATA]: volume() }, readOnlyRootFilesystem });
    const write = (file: string) =>
      container.inside(
        `try { fs.writeFileSync("${file}", ""); console.log("written") } catch (e) { console.log(e.code) }`,
      );
    expect(["/x", "/app/x", "/app/onceward.mjs", "/etc/passwd"].map(write)).toEqual(Array(4).fill(refusal));
    expect(write(`${DATA}/x`)).toBe("written");
  });

  it("has no shell to run", async () => {
    const container = spawnContainer({ command: ["/bin/sh", "-c", "true"], args: [] });
    expect((await container.exited).code).not.toBe(0);
    expect(container.stderr()).toContain("stat /bin/sh: no such file or directory");
  });

  it.each(["SIGTERM", "SIGKILL"] as const)("comes back on its own records after %s in a burst", async (signal) => {
    const data = volume();
    const first = await startContainer({ volumes: { [DATA]: data } });
    const client = clientOf(first);
    const answered: RecordAddress__Output[] = [];
    const burst = Array.from({ length: 200 }, async () => {
      const address = fresh();
      if ((await charge(client, address).catch(() => "cut")) === "STORED") answered.push(address);
    });
    await expect.poll(() => answered.length, { timeout: 20_000, interval: 1 }).toBeGreaterThan(20);
    first.kill(signal);
    await Promise.all(burst);
    expect((await first.exited).code).toBe(signal === "SIGTERM" ? 0 : 128 + 9);
    const again = clientOf(await startContainer({ volumes: { [DATA]: data } }));
    const replayed = await Promise.all(answered.map((address) => again.begin({ address })));
    expect(replayed.map(({ outcome, record }) => [outcome, record?.result?.body.toString()])).toEqual(
      answered.map(() => ["REPLAY", "charged"]),
    );
  });

  it("is told what is wrong with its configuration at once, and exits with 78", async () => {
    const env = { ONCEWARD_LEASE: "soon", ONCEWARD_LISTEN: "everywhere" };
    const container = spawnContainer({ volumes: { [DATA]: volume() }, env });
    expect(await container.exited).toEqual({ code: 78, signal: null });
    for (const name of Object.keys(env)) expect(container.stderr()).toContain(`${name}: `);
  });

  it("exits with 78 and says where, when it may not write where its records belong", async () => {
    const container = spawnContainer({});
    expect(await container.exited).toEqual({ code: 78, signal: null });
    expect(container.stderr()).toContain(`${DATA}/store`);
  });

  it("may run as any user of group 0, as OpenShift has it, and write where its records belong", async () => {
    const file = `${DATA}/written-by-a-test`;
    const write = `fs.writeFileSync("${file}", ""); fs.rmSync("${file}");`;
    const script = `${write} console.log(process.getuid(), process.getgid())`;
    const container = spawnContainer({
      ...{ command: ["/nodejs/bin/node", "-e", script], args: [], readOnlyRootFilesystem: false },
      ...{ runAsUser: 1_000_720_000, runAsGroup: 0 },
    });
    expect(await container.exited, container.stderr()).toEqual(GOOD_END);
    expect(container.stdout()).toBe("1000720000 0\n");
  });

  it("serves the console", async () => {
    const container = await startContainer({
      env: { ONCEWARD_WEB_LISTEN: "127.0.0.1:0" },
      volumes: { [DATA]: volume() },
    });
    expect(await fetchConsole(`http://${container.ready.web}`)).toContain("/assets/main.js");
  });

  it("runs the operator's commands by name, as `kubectl exec` does", async () => {
    const container = await startContainer({ volumes: { [DATA]: volume() } });
    expect(container.exec(["onceward", "check", "--address", container.ready.listen])).toBe("serving");
    // This is how the runbook passes a token.
    const withVariables = ["/nodejs/bin/node", "--env-file=/dev/stdin", "/app/onceward.mjs", "check"];
    expect(container.exec(withVariables, `ONCEWARD_ADDRESS=${container.ready.listen}\n`)).toBe("serving");
  });

  it("starts to leave at its preStop hook, which reaches no other container", async () => {
    const start = () => startContainer({ volumes: { [DATA]: volume() }, env: { K8S_POD_NAME: "shop-0" } });
    const [own, other] = [await start(), await start()];
    own.exec(preStopOf(guardedPod()));
    await expect.poll(own.stdout).toContain('"msg":"leaving');
    expect(other.stdout()).not.toContain("leaving");
  });

  it("is every program of onceward", async () => {
    const output = async (args: readonly string[], env = {}) => {
      const container = spawnContainer({ args, env, volumes: { "/tmp": volume() } });
      const { code } = await container.exited;
      return { code, said: `${container.stdout()}${container.stderr()}` };
    };
    expect(await output(["--version"])).toEqual({ code: 0, said: `${manifest.version}\n` });
    for (const command of ["serve", "inject", "wait", "check"]) {
      expect((await output([command, "--help"])).said).toContain(`onceward ${command}`);
    }
    const demo = await output(["demo"]);
    expect(demo).toMatchObject({ code: 2, said: expect.stringContaining("are not in the image") });
    const inject = await output(["inject"], { ONCEWARD_INJECT_LISTEN: "unix:/run/x.sock" });
    expect(inject).toMatchObject({ code: 78, said: expect.stringContaining("ONCEWARD_INJECT_LISTEN: ") });
  });
});

describe("a container that is told to stop", () => {
  /** A node kills 2 s after SIGTERM where the app used up the pod's grace; this leaves room for a busy node. */
  const DRAIN_MS_MAX = 1500;

  it("exits within 1.5 s of the end of its attempts, although a stream is open", async () => {
    // It would have ten minutes: nothing but the end of its calls ends it.
    const container = await startContainer({ volumes: { [DATA]: volume() }, env: { ONCEWARD_DRAIN: "10m" } });
    const client = clientOf(container);
    const held = fresh();
    const { attempt } = await client.begin({ address: held, leaseMs: 60_000 });
    const session = openSession(client);
    await session.call({ get: { address: held } });
    let over = false;
    let calls = 0;
    const load = Array.from({ length: 8 }, async () => {
      while (!over && (await charge(client, fresh()).catch(() => "cut")) === "STORED") calls++;
    });
    await expect.poll(() => calls, { timeout: 20_000, interval: 1 }).toBeGreaterThan(50);
    container.kill("SIGTERM");
    over = true;
    await Promise.all(load);
    const completion = { address: held, fencingToken: attempt?.fencingToken ?? 0, kind: "SUCCEEDED" } as const;
    expect((await client.complete(completion)).outcome).toBe("STORED");
    const from = performance.now();
    expect(await container.exited).toEqual(GOOD_END);
    expect(performance.now() - from).toBeLessThanOrEqual(DRAIN_MS_MAX);
  });
});

describe("containers that share a socket", () => {
  const RUN = "/run/onceward";
  const ADDRESS = `unix:${RUN}/onceward.sock`;

  it("reach each other as different users, also when the first was killed and left its socket there", async () => {
    const [data, run] = [volume(), volume()];
    const serve = () =>
      startContainer({
        volumes: { [DATA]: data, [RUN]: run },
        env: { ONCEWARD_LISTEN: ADDRESS, ONCEWARD_SOCKET_MODE: "666" },
      });
    const ask = async () => {
      const app = spawnContainer({ args: ["check", "--address", ADDRESS], volumes: { [RUN]: run }, runAsUser: 1000 });
      return { ...(await app.exited), said: app.stdout().trim() };
    };
    const first = await serve();
    expect(await ask()).toMatchObject({ code: 0, said: "serving" });
    first.kill("SIGKILL");
    await first.exited;
    expect(await ask()).toMatchObject({ code: 69 });
    await serve();
    expect(await ask()).toMatchObject({ code: 0, said: "serving" });
  });
});
