/** A sidecar with its console, and Chromium to use it. Also used by the screenshot script and the benchmark. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import axe from "axe-core";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";
import { openOnceward, type RpcRequest } from "../../clients/typescript/src/index.ts";
import type { CallSidecar } from "../../src/cli/sidecar.ts";
import { openTargets } from "../../src/demo/incident-targets.ts";
import { MAIN } from "../support/program.ts";
import { freshFolder, startProcess } from "../support/sidecar.ts";
import { findTool } from "../support/tools.ts";

export function launchChromium(): Promise<Browser> {
  const args = ["--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost", "--no-proxy-server"];
  return chromium.launch({ executablePath: findTool("chromium") ?? "chromium", args });
}

export type Lab = Awaited<ReturnType<typeof startLab>>;

/** Starts a sidecar process that serves the console. With `inbox`, it has the topics that `stageIncident` needs. */
export async function startLab(env: Readonly<Record<string, string>> = {}, { inbox = true, token = "" } = {}) {
  const folder = freshFolder();
  const targets = await openTargets();
  const config = join(folder.path, "onceward.yaml");
  writeFileSync(config, JSON.stringify(inbox ? targets.settings : {}));
  const store = `embedded:${join(folder.path, "store")}`;
  const sidecar = await startProcess({
    ONCEWARD_STORE: store,
    ONCEWARD_CONFIG: config,
    ONCEWARD_WEB_LISTEN: "127.0.0.1:0",
    ...env,
  });
  const client = openOnceward({ address: sidecar.ready.listen, ...(token !== "" && { token }) });
  const call: CallSidecar = (rpc, message) => client.call(rpc, message, { timeoutMs: 60_000 });
  return {
    sidecar,
    call,
    received: targets.received,
    url: `http://${sidecar.ready.web}/`,
    async stop() {
      client.close();
      sidecar.signal("SIGKILL");
      await sidecar.exited;
      targets.close();
      folder.remove();
    },
  };
}

/** Opens a tab in a new profile. `problems` collects exceptions, CSP violations and requests to other origins. */
export async function openTab(browser: Browser, url: string, options: BrowserContextOptions = {}) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, locale: "en-US", ...options });
  page.setDefaultTimeout(60_000);
  const problems: string[] = [];
  page.on("pageerror", (error) => problems.push(error.stack ?? error.message));
  page.on(
    "console",
    (message) => /Content Security Policy|Trusted/.test(message.text()) && problems.push(message.text()),
  );
  page.on(
    "request",
    (request) => new URL(request.url()).origin !== new URL(url).origin && problems.push(request.url()),
  );
  await page.goto(url);
  // Before it shows a page, the console adds the namespace to its URL, which can undo a `goto` at the same moment.
  await page.getByText("Connecting…").waitFor({ state: "detached" });
  return { page, problems };
}

/** Waits until the page shows its data. */
export async function settled(page: Page): Promise<void> {
  await page.locator("h1").waitFor();
  await page.evaluate("new Promise(requestAnimationFrame)");
  const pending = page.locator('.loading, .plot:empty, :text("Still checking")');
  await pending.first().waitFor({ state: "detached", timeout: 180_000 });
}

/** What axe-core finds, and whether the page scrolls sideways. */
export async function flaws(page: Page): Promise<string[]> {
  if (!(await page.evaluate("'axe' in window"))) await page.evaluate(axe.source);
  const found: string[] =
    await page.evaluate(`axe.run({ resultTypes: ["violations"], preload: false }).then(({ violations }) =>
    violations.map(({ id, impact, nodes }) => impact + " " + id + ": " + nodes[0].html.slice(0, 200)))`);
  const overflows = `[document.documentElement, ...document.querySelectorAll(".card, dialog")]
    .filter((box) => box.scrollWidth > box.clientWidth + 1)
    .map((box) => "overflows: " + box.tagName + " " + box.innerText.slice(0, 40))`;
  return [...found, ...(await page.evaluate<string[]>(overflows))];
}

const AWKWARD =
  ' <img src=x onerror="alert(1)"><a href="//link.example">a</a> مرحبا بالعالم שלום \u202egnp.exe =1+1 &#?% ';

/** Extends a text to its longest allowed length, with HTML, right-to-left text and a long word. */
export function awkward(text: string, bytesMax: number): string {
  const start = text + AWKWARD;
  return Buffer.byteLength(start) > bytesMax
    ? `${text} <b>שלום</b>`.padEnd(bytesMax - 4, "W")
    : start + "W".repeat(bytesMax - Buffer.byteLength(start));
}

/** Adds unknown records in the namespace `payments`. */
export async function addUnknown(call: CallSidecar, count: number, operation = "charge"): Promise<void> {
  for (let from = 0; from < count; from += 500) {
    const items = Array.from({ length: Math.min(500, count - from) }, (_, index) => {
      const address = { namespace: "payments", operation, key: `bulk-${from + index}` };
      return { address, owner: "checkout-1", leaseMs: 100, lapsePolicy: "HOLD" } as const;
    });
    await call("IdempotencyService/BeginBatch", { items });
  }
}

type Address = RpcRequest<"IdempotencyService/Begin">["address"];

/** Runs the effect of each address, by default successfully. */
export async function finish(
  call: CallSidecar,
  addresses: readonly Address[],
  completion: Partial<RpcRequest<"IdempotencyService/Complete">> = {},
): Promise<void> {
  for (let from = 0; from < addresses.length; from += 500) {
    const begun = addresses.slice(from, from + 500).map((address) => ({ address, leaseMs: 600_000 }));
    const { items: results } = await call("IdempotencyService/BeginBatch", { items: begun });
    const items = begun.map(({ address }, n) => {
      const fencingToken = results[n]?.response?.attempt?.fencingToken;
      return { address, fencingToken, kind: "SUCCEEDED", ...completion } as const;
    });
    await call("IdempotencyService/CompleteBatch", { items });
  }
}

/** Adds records in the namespace `payments`. @returns a bank's statement with each kind of difference */
export async function stageStatement(
  call: CallSidecar,
  operation: string,
  text: (text: string, bytesMax: number) => string = (same) => same,
): Promise<string> {
  const at = (name: string) => ({ namespace: "payments", operation, key: text(name, 512) });
  await finish(call, ["paid-1", "paid-2", "doubled", "rerun", "missing", "returned", "pending"].map(at));
  await finish(call, [at("rejected")], { kind: "FAILED" });
  await call("AdminService/Forget", { address: at("rerun") });
  await finish(call, [at("rerun")]);
  await call("IdempotencyService/Begin", { address: at("running"), leaseMs: 600_000 });
  const paid = ["paid-1", "paid-2", "doubled", "doubled", "rerun", "=foreign", "rejected", "running"];
  const rows = [...paid.map((name) => [name, "Paid"]), ["returned", "Returned"], ["pending", "Pending"]];
  const lines = rows.map(([name = "", status]) => `"${at(name).key.replaceAll('"', '""')}",12.50,${status}`);
  return ["Reference,Amount,Status", ...lines, ""].join("\n");
}

/** The URL fragment of every page, for an incident that was staged with `text`. */
export function pagesOf(text: (text: string, bytesMax: number) => string = (same) => same): Record<string, string> {
  const pages: Record<string, readonly [page: string, params?: Record<string, string>]> = {
    overview: [""],
    ...Object.fromEntries(
      ["records", "causes", "finished", "reconcile", "verify", "inbox", "leases", "retries", "audit", "health"].map(
        (page) => [page, [page]],
      ),
    ),
    find: ["find", { key: text("order-1003", 512) }],
    record: ["record", { operation: text("charge", 128), key: text("order-1003", 512) }],
    resolved: ["record", { operation: text("payout", 128), key: text("payout-4", 512) }],
    queue: ["queue", { source: "balances", target: "ledger" }],
    delivered: ["delivered", { source: "orders", target: "ledger" }],
    stale: ["stale", { source: "balances", target: "ledger" }],
    event: ["event", { source: "orders", key: text("evt-4", 512) }],
    streams: ["streams", { stream: text("account-42", 256) }],
  };
  return Object.fromEntries(
    Object.entries(pages).map(([name, [page, params]]) => [
      name,
      `#/${page}?${new URLSearchParams({ ns: "payments", ...params })}`,
    ]),
  );
}

/** Runs `onceward console`, and resolves with the URL that it prints. */
export async function startConsole(args: readonly string[], env: Readonly<Record<string, string>> = {}) {
  const started = await startProcess(env, [process.execPath, MAIN, "console", "--json", ...args]);
  return { ...started, url: String(Object(started.ready).url) };
}
