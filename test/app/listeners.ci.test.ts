import { createServer } from "node:net";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { listenWith, openListener } from "../../src/server/listen.ts";
import { openClient } from "../support/grpc.ts";
import { freshFolder, killAll, spawnSidecar, startProcess } from "../support/sidecar.ts";
import { fresh } from "../support/wire.ts";

let folder: ReturnType<typeof freshFolder>;
beforeEach(() => {
  folder = freshFolder();
});
afterEach(async () => {
  await killAll();
  folder.remove();
});

describe("a sidecar that listens on [::]", () => {
  it("is reachable over IPv4 and IPv6", async () => {
    const everywhere = { ONCEWARD_LISTEN: "[::]:0", ONCEWARD_OPS_LISTEN: "[::]:0", ONCEWARD_OPEN_ACCESS: "true" };
    const { ready } = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store`, ...everywhere });
    const port = (address: string) => /^\[::\]:([1-9]\d*)$/.exec(address)?.[1];
    for (const host of ["127.0.0.1", "[::1]"]) {
      const client = openClient(`${host}:${port(ready.listen)}`);
      expect((await client.begin({ address: fresh() })).outcome).toBe("STARTED");
      client.close();
      expect((await fetch(`http://${host}:${port(ready.ops)}/livez`)).status).toBe(200);
    }
  });
});

describe("a listen address that cannot be bound", () => {
  it.each(["ONCEWARD_LISTEN", "ONCEWARD_OPS_LISTEN", "ONCEWARD_WEB_LISTEN"])(
    "is reported in one line that names %s",
    async (setting) => {
      const other = createServer();
      const taken = await listenWith(other, { listen: "127.0.0.1:0", setting });
      const second = spawnSidecar({ ONCEWARD_STORE: `embedded:${folder.path}/store`, [setting]: taken });
      expect((await second.exited).code).toBe(1);
      expect(second.stderr()).toBe(
        `onceward cannot start: another program listens on ${taken}: stop it, or set ${setting} to another port\n`,
      );
      expect(second.stdout()).toBe("");
      other.close();
    },
  );

  it.each(["ONCEWARD_LISTEN", "ONCEWARD_OPS_LISTEN", "ONCEWARD_WEB_LISTEN"])(
    "is reported when the socket directory of %s does not exist",
    async (setting) => {
      const listen = `unix:${folder.path}/none/socket`;
      const { exited, stderr } = spawnSidecar({ ONCEWARD_STORE: `embedded:${folder.path}/store`, [setting]: listen });
      expect((await exited).code).toBe(1);
      expect(stderr()).toContain(
        `the directory of ${listen} does not exist: create it, or set ${setting} to another path\n`,
      );
    },
  );

  it.each([
    ["EADDRNOTAVAIL", "192.0.2.1:7600", "192.0.2.1:7600 is not a local address: set X to a local address"],
    ["EACCES", "127.0.0.1:80", "no permission to listen on 127.0.0.1:80: set X to port 1024 or higher"],
    ["EADDRINUSE", "unix:/s", "another program listens on unix:/s, or the file exists: remove it, or set X"],
    ["EACCES", "unix:/s", "no permission to create unix:/s: make its directory writable, or set X"],
    ["EACCES", "unix:/no/s", "the directory of unix:/no/s does not exist: create it, or set X"],
    ["EINVAL", "unix:/s", "the path of unix:/s is too long for a socket: set X to a shorter one"],
    ["ENOTFOUND", "shop:80", "cannot resolve the host in shop:80: set X to a local address"],
    ["ENOENT", "unix:/no/s", "the directory of unix:/no/s does not exist: create it, or set X"],
    ["EOTHER", "127.0.0.1:80", "cannot listen on 127.0.0.1:80 (EOTHER): set X to another address"],
  ])("is reported with a fix: %s on %s", async (code, listen, message) => {
    const nodeError = Object.assign(new Error(`listen ${code}`), { code });
    const grpcError = new Error(`No address added out of total 1 resolved errors: [listen ${code}: not so]`);
    const ask = (error: Error) => openListener({ listen, setting: "X" }, () => Promise.reject(error));
    await expect(ask(nodeError)).rejects.toThrow(message);
    if (code !== "EOTHER") await expect(ask(grpcError)).rejects.toThrow(message);
  });
});
