import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { pythonWith } from "../../../scripts/support/python.ts";
import { GUARD_CHOICES } from "../../support/choices.ts";
import { freshFolder, killAll, type RunningSidecar, startProcess } from "../../support/sidecar.ts";
import { hasTool } from "../../support/tools.ts";

const SHOP = new URL("shop.py", import.meta.url).pathname;
const INSTALL_MS = 240_000;

const folder = freshFolder();
const ledger = join(folder.path, "ledger");
let shop: ChildProcess;
let port = "0";
let sidecar: RunningSidecar;

const openShop = async () => {
  shop = spawn("python3", [SHOP, ledger, port], { stdio: ["ignore", "pipe", "inherit"] });
  if (shop.stdout === null) throw new Error("the shop has no output");
  port = String((await once(shop.stdout, "data"))[0]).trim();
};
beforeAll(async () => {
  await openShop();
  sidecar = await startProcess({
    ONCEWARD_STORE: `embedded:${join(folder.path, "store")}`,
    ...{ ONCEWARD_HTTP_LISTEN: "127.0.0.1:0", ...GUARD_CHOICES, ONCEWARD_HTTP_UPSTREAM: `127.0.0.1:${port}` },
    ONCEWARD_HTTP_SCOPE: "cookie:session",
  });
});
afterAll(async () => {
  await killAll();
  shop.kill("SIGKILL");
  folder.remove();
});

/** How often the shop has charged for a key. */
const charges = (key: string) => {
  const lines = existsSync(ledger) ? readFileSync(ledger, "utf8").split("\n") : [];
  return lines.filter((line) => line === key).length;
};
const url = () => `http://${sidecar.ready.http}/charges`;
const run = async (file: string, ...args: readonly string[]) => (await promisify(execFile)(file, args)).stdout;

it("curl gives up, repeats by itself, and gets the one receipt", async () => {
  const asked = ["-s", "-H", "Cookie: session=bob", "-H", "Idempotency-Key: curl", "-d", "slow", url()];
  const receipt = await run(
    "curl",
    "--max-time",
    "0.1",
    "--retry",
    "9",
    "--retry-delay",
    "1",
    "--retry-all-errors",
    ...asked,
  );
  expect(receipt).toMatch(/^receipt \d+$/);
  expect(await run("curl", ...asked)).toBe(receipt);
  expect(charges("curl")).toBe(1);
});

it.skipIf(!hasTool("chromium"))(
  "a browser charges once for a double click, and for a page that gives up and comes back",
  async () => {
    const page = `http://${sidecar.ready.http}/`;
    const options = ["--headless", "--no-sandbox", "--disable-gpu", `--user-data-dir=${join(folder.path, "browser")}`];
    const dom = await run("chromium", ...options, "--virtual-time-budget=20000", "--dump-dom", page);
    const receipts = /<p>(.*)<\/p>/.exec(dom)?.[1]?.split("|") ?? [];
    expect(receipts).toHaveLength(3);
    expect(receipts[0]).toMatch(/^receipt \d+$/);
    expect(new Set(receipts).size).toBe(1);
    expect(charges("order-1")).toBe(1);
  },
);

it("Python's httpx repeats a request on its one connection", { timeout: INSTALL_MS }, async () => {
  const python = await pythonWith(["httpx==0.29.0"]);
  const program = `import httpx, sys
with httpx.Client(cookies={"session": "carol"}) as client:
    for _ in range(3):
        answer = client.post(sys.argv[1], content="x", headers={"Idempotency-Key": '"httpx"'})
        print(answer.status_code, answer.text, answer.headers.get("idempotent-replayed"))`;
  const [first = "", ...others] = (await run(python, "-c", program, url())).trim().split("\n");
  expect(first).toMatch(/^201 receipt \d+ None$/);
  expect(others).toEqual([1, 2].map(() => first.replace("None", "true")));
});

it("a shop that is killed while it charges is not asked again", async () => {
  const pay = (body: string) => {
    const headers = { cookie: "session=dave", "idempotency-key": "killed" };
    return fetch(url(), { method: "POST", headers, body });
  };
  expect((await pay("crash")).status).toBe(502);
  await openShop();
  const again = await pay("crash");
  expect([again.status, await again.text()]).toEqual([409, expect.stringContaining("outcome-unknown")]);
  expect(charges("killed")).toBe(1);
});
