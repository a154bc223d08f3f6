import { createHmac } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, request, type ServerResponse } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { eventually } from "../../support/eventually.ts";
import { openService, type Service } from "../../support/guarded.ts";
import { freshFolder, killAll, type RunningSidecar, startProcess } from "../../support/sidecar.ts";

/** Longest that something is waited for, ms. */
const BOUND = { timeout: 30_000 };
/** Reports on stderr when the code of the listener is loaded. */
const SPY = `data:text/javascript,${encodeURIComponent(
  `import { registerHooks } from "node:module";
   registerHooks({ resolve(name, context, next) {
     if (/\\/proxy\\/|^jose/.test(name)) console.error("LOADED");
     return next(name, context);
   } });`,
)}`;
const MAIN = new URL("../../../src/main.ts", import.meta.url).pathname;

let folder: ReturnType<typeof freshFolder>;
let held: ServerResponse[];
let service: Service;
beforeEach(async () => {
  folder = freshFolder();
  held = [];
  service = await openService((_, response) => void held.push(response));
});
afterEach(async () => {
  await killAll();
  await service.close();
  folder.remove();
});

const start = (env: Readonly<Record<string, string>> = {}) =>
  startProcess({
    ...{ ONCEWARD_STORE: `embedded:${folder.path}/store`, ONCEWARD_HTTP_LISTEN: "127.0.0.1:0" },
    ...{ ONCEWARD_HTTP_SCOPE: "header:authorization", ONCEWARD_HTTP_RETRY_ON: "none" },
    ...{ ONCEWARD_HTTP_UPSTREAM: service.address, ...env },
  });
const post = ({ ready }: RunningSidecar, key: string, init: RequestInit = {}) => {
  const headers = { authorization: "Bearer alice", "idempotency-key": key };
  return fetch(`http://${ready.http}/charges`, { method: "POST", headers, body: "amount=1", ...init });
};

describe("a sidecar in front of a service", () => {
  it("loads none of this where nobody asks for it", async () => {
    const env = { ONCEWARD_STORE: `embedded:${folder.path}/store` };
    const sidecar = await startProcess(env, [process.execPath, "--import", SPY, MAIN, "serve"]);
    expect(sidecar.ready).not.toHaveProperty("http");
    expect(sidecar.stderr()).toBe("");
  });

  it("holds the key of a request during which it is killed", async () => {
    const first = await start({ ONCEWARD_LEASE: "1s" });
    const lost = post(first, "k").catch(() => "lost");
    await eventually(() => held.length === 1, BOUND);
    first.signal("SIGKILL");
    expect(await lost).toBe("lost");
    await first.exited;
    const again = await post(await start(), "k");
    expect(again.status).toBe(409);
    expect(await again.text()).toContain("outcome-unknown");
    expect(service.seen).toHaveLength(1);
  });

  it("lets a request end when it is stopped, though its caller has left, and records the answer", async () => {
    const first = await start({ ONCEWARD_DRAIN: "0s" });
    const leaving = new AbortController();
    const left = post(first, "k", { signal: leaving.signal }).catch(() => "left");
    await eventually(() => held.length === 1, BOUND);
    leaving.abort();
    expect(await left).toBe("left");
    first.signal("SIGTERM");
    await eventually(() => first.stdout().includes("stopping"), BOUND);
    held[0]?.end("a receipt");
    expect(await first.exited).toEqual({ code: 0, signal: null });
    expect(await (await post(await start(), "k")).text()).toBe("a receipt");
    expect(service.seen).toHaveLength(1);
  });

  it("takes other routes from its file without a restart, and keeps the last good ones", async () => {
    const file = join(folder.path, "onceward.yaml");
    writeFileSync(file, "http:\n  routes:\n    - mode: guard\n");
    const sidecar = await start({ ONCEWARD_CONFIG: file });
    const answered = async (key: string) => {
      const count = held.length;
      const answer = post(sidecar, key);
      await eventually(() => held.length > count, BOUND);
      held.at(-1)?.end("a receipt");
      return (await answer).text();
    };
    await answered("k");
    writeFileSync(file, `${readFileSync(file, "utf8").replace("guard", "of")}`);
    await eventually(() => sidecar.stdout().includes("is invalid"), BOUND);
    expect(await (await post(sidecar, "k")).text()).toBe("a receipt");
    writeFileSync(file, `${readFileSync(file, "utf8").replace("mode: of", "mode: off")}`);
    await eventually(() => sidecar.stdout().includes("reloaded routes"), BOUND);
    await answered("k");
    expect(service.seen).toHaveLength(2);
  });

  it("reloads webhooks, and names the changed settings that need a restart", async () => {
    service.server.on("request", (_, response) => response.end());
    const file = join(folder.path, "onceward.yaml");
    writeFileSync(file, "http: {}");
    const sidecar = await start({ ONCEWARD_CONFIG: file, SECRET: "a-long-test-secret" });
    const reloads = () => sidecar.stdout().split("reloaded routes").length;
    const reload = async (settings: object) => {
      const before = reloads();
      writeFileSync(file, JSON.stringify(settings));
      await eventually(() => reloads() > before, BOUND);
    };
    const deliver = async (secret: string) => {
      const signature = `sha256=${createHmac("sha256", secret).update("{}").digest("hex")}`;
      const headers = { "x-hub-signature-256": signature, "x-github-delivery": "1" };
      const response = await fetch(`http://${sidecar.ready.http}/hooks`, { method: "POST", headers, body: "{}" });
      return [response.status, response.headers.get("idempotent-replayed")];
    };
    const webhooks = [{ path: "/hooks", scheme: "github", secrets: "env:SECRET" }];
    await reload({ webhooks });
    expect(await deliver("wrong")).toEqual([403, null]);
    expect(await deliver("a-long-test-secret")).toEqual([200, null]);
    expect(sidecar.stdout()).not.toContain("restart the sidecar");
    await reload({ webhooks, http_namespace: "shop", http: { body_max: "1MiB" } });
    expect(sidecar.stdout()).toContain('restart the sidecar to apply changes to: http_namespace, http.body_max"');
    expect(await deliver("a-long-test-secret")).toEqual([200, "true"]);
    await reload({ http: {} });
    expect(await deliver("wrong")).toEqual([403, null]);
    await reload({ webhooks: [] });
    expect(await deliver("wrong")).toEqual([200, null]);
  });

  it("starts with a warning if the key file is missing", async () => {
    const file = join(folder.path, "onceward.yaml");
    writeFileSync(file, `http: { jwks: ${folder.path}/missing.json, audience: [] }`);
    const sidecar = await start({ ONCEWARD_CONFIG: file, ONCEWARD_HTTP_SCOPE: "jwt:sub" });
    await eventually(() => expect(sidecar.stdout()).toContain("http.jwks: cannot read"), BOUND);
    expect((await post(sidecar, "k")).status).toBe(401);
  });

  it("speaks by sockets on both sides", async () => {
    const [front, back] = [join(folder.path, "front.sock"), join(folder.path, "back.sock")];
    const behind = createServer((_, response) => response.end("a receipt")).listen(back);
    await start({ ONCEWARD_HTTP_LISTEN: `unix:${front}`, ONCEWARD_HTTP_UPSTREAM: `unix:${back}` });
    const headers = { host: "shop", authorization: "Bearer alice", "idempotency-key": "k" };
    const replayed = [];
    for (const _ of [1, 2]) {
      const sent = request({ socketPath: front, method: "POST", headers }).end();
      const answer = await new Promise<import("node:http").IncomingMessage>((resolve) =>
        sent.once("response", resolve),
      );
      replayed.push([await text(answer), answer.headers["idempotent-replayed"]]);
    }
    behind.close();
    expect(replayed).toEqual([
      ["a receipt", undefined],
      ["a receipt", "true"],
    ]);
  });
});
