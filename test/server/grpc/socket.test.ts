import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { openReference } from "../../support/reference-store.ts";
import { freshFolder, serveStore } from "../../support/sidecar.ts";
import { fresh } from "../../support/wire.ts";

let folder: ReturnType<typeof freshFolder>;
let path: string;
beforeEach(() => {
  folder = freshFolder();
  path = join(folder.path, "onceward.sock");
});
afterEach(() => folder.remove());

async function serve() {
  return serveStore((await openReference()).store, { listen: `unix:${path}` });
}

describe("a listener on a Unix socket", () => {
  it("serves calls, reports its configured address, and removes the socket on stop", async () => {
    const served = await serve();
    expect(served.address).toBe(`unix:${path}`);
    expect(statSync(path).isSocket()).toBe(true);
    expect((await served.client.begin({ address: fresh() })).outcome).toBe("STARTED");
    await served.stop();
    expect(existsSync(path)).toBe(false);
  });

  it("does not replace the socket of a running sidecar", async () => {
    const served = await serve();
    await expect(serve()).rejects.toThrow("another program listens on");
    expect((await served.client.begin({ address: fresh() })).outcome).toBe("STARTED");
    await served.stop();
  });

  it("does not replace another program's socket", async () => {
    const other = createServer();
    await new Promise<void>((resolve) => other.listen(path, resolve));
    await expect(serve()).rejects.toThrow("another program listens on");
    expect(existsSync(path)).toBe(true);
    await new Promise((resolve) => other.close(resolve));
  });

  it("does not replace a regular file", async () => {
    writeFileSync(path, "somebody's notes");
    await expect(serve()).rejects.toThrow("another program listens on");
    expect(readFileSync(path, "utf8")).toBe("somebody's notes");
  });

  it("reports that its directory does not exist", async () => {
    path = join(folder.path, "missing", "onceward.sock");
    await expect(serve()).rejects.toThrow(/the directory of \S+ does not exist: create it/);
  });
});
