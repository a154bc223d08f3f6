import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { needsLinux } from "./linux.ts";
import { freshFolder, killAll, startProcess } from "./sidecar.ts";

it("starts a sidecar on ports that the system gives to no other program while it restarts", async (context) => {
  needsLinux(context);
  const folder = freshFolder();
  context.onTestFinished(() => killAll().then(folder.remove));
  const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}` });
  const firstSystemPort = Number.parseInt(readFileSync("/proc/sys/net/ipv4/ip_local_port_range", "utf8"), 10);
  for (const address of [ready.listen, ready.ops]) expect(Number(address.split(":")[1])).toBeLessThan(firstSystemPort);
});
