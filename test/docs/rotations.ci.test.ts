/** The rotations of docs/reference/rotation.md when a command fails, or an operator repeats a step. */
import { spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { findRedisCli } from "../../scripts/support/system-programs.ts";
import { type BlockName, commandsOf } from "../simulation/operations/manual.ts";
import { authority } from "../support/certificates.ts";
import { RedisServer } from "../support/redis-server.ts";
import { freshFolder } from "../support/sidecar.ts";

/** The mode of the files that a sidecar or a client reads through its group. */
const MODE = 0o640;

function openTerminal(files: Readonly<Record<string, string>>, programs: readonly string[] = []) {
  const { path: cwd, remove } = freshFolder();
  onTestFinished(remove);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text, { mode: MODE });
  const env = { PATH: [...programs.map(dirname), process.env.PATH].join(delimiter) };
  return {
    /** Runs the blocks as a terminal does, which continues after a command has failed. */
    paste(names: readonly BlockName[], values: Readonly<Record<string, string>> = {}): void {
      const lines = names.flatMap((name) => commandsOf(name, values).map(({ line }) => line));
      spawnSync("bash", ["--norc", "-c", lines.join("\n")], { cwd, env, stdio: "ignore" });
    },
    read: (name: string) => readFileSync(join(cwd, name), "utf8"),
    stat: (name: string) => statSync(join(cwd, name)),
  };
}

it("replacing a token twice keeps the old token, and the client's file with its owner", () => {
  const { paste, read, stat } = openTerminal({ "payments.token": "old\n", "new.token": "new\n" });
  const { ino } = stat("payments.token");
  paste(["replaceToken", "replaceToken"]);
  expect([read("old.token"), read("payments.token")]).toEqual(["old\n", "new\n"]);
  expect(stat("payments.token").ino).toBe(ino);
});

it("a new CA can be appended to a file without a final line break", () => {
  const [first, second] = [authority("First CA").certificate.trim(), authority("Second CA").certificate];
  const { paste, read } = openTerminal({ "ca.crt": first, "second.crt": second });
  paste(["addCa"], { "new/ca.crt": "second.crt" });
  expect(read("ca.crt")).toBe(`${first}\n${second}`);
  expect(new X509Certificate(read("ca.crt")).subject).toBe("CN=First CA");
});

it("repeating the rotation of the fingerprint secret keeps the secret that is in use", () => {
  const { paste, read, stat } = openTerminal({ "old.secret": "k1=old\n" });
  paste(["addFingerprintSecret", "useFingerprintSecret"]);
  const inUse = read("fingerprint.env");
  paste(["addFingerprintSecret", "useFingerprintSecret"]);
  expect(inUse).toMatch(/^ONCEWARD_FINGERPRINT_SECRETS=k2=\S{44},k1=old\n$/);
  expect(read("fingerprint.env")).toBe(inUse);
  expect(stat("new.secret").mode & 0o777).toBe(0o600);
});

it("a failed change of the PostgreSQL password keeps the sidecar's file", () => {
  const { paste, read } = openTerminal({ "postgres.password": "old\n" });
  paste(["changePostgresPassword"], { "psql -v ON_ERROR_STOP=1 postgres://admin@db-host:5432/onceward": "false" });
  expect(read("postgres.password")).toBe("old\n");
});

describe("rotating the Redis password", () => {
  const STEPS = ["addRedisPassword", "replaceRedisPassword", "removeRedisPassword"] as const;
  const OLD = "0ld#p@ss";
  let redisCli = "";
  beforeAll(async () => {
    redisCli = await findRedisCli();
  });

  async function openRedis() {
    const config = ["requirepass admin", `user onceward on >${OLD} ~* +@all`];
    const server = await RedisServer.start({ tcp: true, config });
    onTestFinished(() => server.remove());
    const at = (login: string) => ({ "redis://cache:6379": `redis://${login}127.0.0.1:${server.port}` });
    const accepts = (password: string) => {
      const args = ["-e", "-h", "127.0.0.1", "-p", String(server.port), "AUTH", "onceward", password.trim()];
      return spawnSync(redisCli, args).status === 0;
    };
    const restart = () => server.stop().then(() => server.restart());
    const terminal = openTerminal({ "redis.password": `${OLD}\r\n` }, [redisCli]);
    return { ...terminal, accepts, restart, admin: at("default:admin@"), anonymous: at("") };
  }

  it("keeps the sidecar's file valid and private through repeated steps and restarts of Redis", async () => {
    const { paste, read, stat, accepts, restart, admin } = await openRedis();
    const { mode } = stat("redis.password");
    for (const step of STEPS) {
      paste([step, step], admin);
      await restart();
      expect(accepts(read("redis.password")), step).toBe(true);
    }
    expect(accepts(OLD)).toBe(false);
    expect([stat("redis.password").mode, stat("redis.new").mode & 0o777]).toEqual([mode, 0o600]);
  });

  it("keeps the old password if Redis rejects the commands, or the sidecar's file was not replaced", async () => {
    const { paste, read, accepts, admin, anonymous } = await openRedis();
    paste(STEPS, anonymous);
    paste(["addRedisPassword", "removeRedisPassword"], admin);
    expect(read("redis.password")).toBe(`${OLD}\r\n`);
    expect(accepts(OLD)).toBe(true);
  });

  it("keeps the sidecar's file if the user's name is wrong", async () => {
    const { paste, read, admin } = await openRedis();
    paste(STEPS.slice(0, 2), { ...admin, " onceward": " onceward-typo" });
    expect(read("redis.password")).toBe(`${OLD}\r\n`);
  });
});
