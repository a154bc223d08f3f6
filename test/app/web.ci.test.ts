import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { eventually } from "../support/eventually.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { fresh } from "../support/wire.ts";

/** Longest time to wait for a condition, ms. */
const LONG_WAIT = { timeout: 20_000 };
/** Reports on stderr when the code of the listener is loaded. */
const SPY = `data:text/javascript,${encodeURIComponent(
  `import { registerHooks } from "node:module";
   registerHooks({ resolve(name, context, next) {
     if (name.endsWith("/http/web.ts")) console.error("LOADED");
     return next(name, context);
   } });`,
)}`;
const MAIN = new URL("../../src/main.ts", import.meta.url).pathname;

let folder: ReturnType<typeof freshFolder>;
beforeEach(() => {
  folder = freshFolder();
});
afterEach(async () => {
  await killAll();
  folder.remove();
});

const start = (env: Readonly<Record<string, string>>) => {
  const commandLine = [process.execPath, "--import", SPY, MAIN, "serve"] as const;
  return startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store`, ...env }, commandLine);
};

describe("the HTTP RPC listener", () => {
  it("is neither started nor loaded unless it is configured", async () => {
    const sidecar = await start({});
    expect(sidecar.ready).not.toHaveProperty("web");
    expect(sidecar.stderr()).toBe("");
  });

  it("reports its address, and responds to waiting calls once SIGTERM has waited its limit", async () => {
    const sidecar = await start({ ONCEWARD_WEB_LISTEN: "127.0.0.1:0" });
    expect([sidecar.ready.web, sidecar.stderr()]).toEqual([
      expect.stringMatching(/^127\.0\.0\.1:[1-9]\d*$/),
      "LOADED\n",
    ]);
    const begin = (message: object) =>
      fetch(`http://${sidecar.ready.web}/onceward.v1.IdempotencyService/Begin`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(message),
      });
    const address = fresh();
    expect(await (await begin({ address, leaseMs: 600_000 })).json()).toMatchObject({ outcome: "STARTED" });
    const waiting = begin({ address, waitMs: 30_000 });
    const metrics = async () => (await fetch(`http://${sidecar.ready.ops}/metrics`)).text();
    await eventually(async () => /^onceward_waiting_calls 1$/m.test(await metrics()), LONG_WAIT);
    sidecar.signal("SIGTERM");
    expect(await (await waiting).json()).toMatchObject({ outcome: "IN_PROGRESS" });
    expect(await sidecar.exited).toEqual({ code: 0, signal: null });
  });

  it("can listen on a Unix socket", async () => {
    const path = `${folder.path}/web.sock`;
    await start({ ONCEWARD_WEB_LISTEN: `unix:${path}` });
    const curl = ["--silent", "--unix-socket", path, "http://localhost/"];
    expect((await promisify(execFile)("curl", curl)).stdout).toMatch(/^onceward /);
  });
});
