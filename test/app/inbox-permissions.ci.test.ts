import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterEach, expect, it } from "vitest";
import { MAIN } from "../support/program.ts";
import { redisLab, SOON } from "../support/redis-lab.ts";
import { killAll, startProcess } from "../support/sidecar.ts";

const lab = redisLab();
afterEach(killAll);

it("a Redis permission that the inbox lacks is named in the log, /readyz and `onceward check`", async () => {
  const server = await lab.server();
  await lab.client(server).acl("SETUSER", "app", "on", ">password", "~*", "&*", "+@all", "-zcard");
  const file = join(server.directory, "onceward.yaml");
  const targets = { audit: { url: "http://127.0.0.1:1/", sign: "none" } };
  writeFileSync(
    file,
    JSON.stringify({ topics: [{ name: "orders", namespace: "default", targets: ["audit"] }], targets }),
  );
  const store = `redis+unix://app:password@localhost${server.socket}`;
  const sidecar = await startProcess({ ONCEWARD_CONFIG: file, ONCEWARD_STORE: store });
  const readiness = async () => {
    const response = await fetch(`http://${sidecar.ready.ops}/readyz`);
    return `${response.status} ${await response.text()}`;
  };
  await expect.poll(readiness, SOON).toMatch(/^503 .*grant \+zcard/);
  const check = promisify(execFile)(process.execPath, [MAIN, "check", "--address", sidecar.ready.listen]);
  await expect(check).rejects.toMatchObject({ stdout: expect.stringContaining("grant +zcard") });
  expect(sidecar.stdout() + sidecar.stderr()).toMatch(/grant \+zcard[\s\S]*appendfsync always/);
  await lab.client(server).acl("SETUSER", "app", "+zcard");
  await expect.poll(readiness, SOON).toBe("200 ok\n");
});
