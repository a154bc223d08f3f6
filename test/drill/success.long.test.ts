/** The service defines success, and a key that stays blocked is no pass. */
import { once } from "node:events";
import { appendFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { freshFolder } from "../support/sidecar.ts";
import { drillJson } from "./run.ts";

const folder = freshFolder();
const keys = new Set<string>();
let storedErrors = 0;

/** The path gives the statuses of a first request and of its replays. */
const server = createServer((request, response) => {
  const key = String(request.headers["idempotency-key"]);
  const [, first, replay, flaw] = String(request.url).split("/");
  const isReplay = keys.has(key);
  keys.add(key);
  // The third key is that of the first case.
  const isBlocked = flaw === "blocks" && !isReplay && ++storedErrors === 3;
  if (isBlocked) keys.add(`blocked ${key}`);
  else if (!isReplay && flaw !== "login") appendFileSync(join(folder.path, key), "effect\n");
  response.writeHead(keys.has(`blocked ${key}`) ? 400 : Number(isReplay ? replay : first)).end();
});
await once(server.listen(0, "127.0.0.1"), "listening");
afterAll(() => {
  server.close().closeAllConnections();
  folder.remove();
});

function drill(path: string, ...more: readonly string[]) {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${path}`;
  const count = `cat "${folder.path}/$DRILL_KEY" | wc -l`;
  return drillJson([url, "--count", count, "--settle", "1s", "--only", "disconnect", ...more]);
}

describe.concurrent("onceward drill", () => {
  it.each([302, 303])("passes a form that redirects with %i", async (status) => {
    const { code, scenarios } = await drill(`${status}/${status}`);
    expect([code, scenarios("once"), scenarios("held")]).toEqual([0, ["disconnect"], []]);
  });

  it("stops at a redirect that has no effect", async () => {
    await expect(drill("302/302/login", "--timeout", "6s")).rejects.toThrow(/HTTP 302: check that it is no .* login/);
  });

  it.each([302, 409])("counts a replay with %i as a success only with --success-status", async (status) => {
    const [without, given] = [
      await drill(`201/${status}`),
      await drill(`201/${status}`, "--success-status", `410,${status}`),
    ];
    expect([without.code, without.summary]).toEqual([
      0,
      expect.stringMatching(/^INCONCLUSIVE: no duplicate within 1s/),
    ]);
    expect([given.code, given.summary]).toEqual([0, expect.stringMatching(/^PASSED/)]);
  });

  it("names the option for a first response that is no success", async () => {
    await expect(drill("307/307")).rejects.toThrow("pass --success-status 307");
  });

  it("fails a key without an effect that no retry can use", async () => {
    const { code, cases } = await drill("200/200/blocks", "--only", "retry");
    expect([code, cases[0]]).toMatchObject([1, { scenario: "retry", verdict: "blocked", effects: 0 }]);
  });
});
