import { writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { buildConsole } from "../../scripts/support/console-bundle.ts";
import { ROUTES } from "../../src/server/http/rpc-routes.ts";
import { openService } from "../support/guarded.ts";
import { MAIN } from "../support/program.ts";
import { accessFileText, ENTRIES, TOKENS } from "../support/secured.ts";
import { freshFolder, spawnSidecar } from "../support/sidecar.ts";
import { addUnknown, finish, flaws, type Lab, launchChromium, openTab, startConsole, startLab } from "./lab.ts";
import { User } from "./user.ts";

const address = { namespace: "payments", operation: "charge", key: "bulk-0" };
const RECORD = "#/record?ns=payments&operation=charge&key=bulk-0";
const FORGET = "onceward.v1.AdminService/Forget";
/** Every call that changes something. A new RPC must be added here or shown to be a read. */
const WRITES = [
  ...["Begin", "BeginBatch", "Complete", "CompleteBatch", "Renew", "Checkpoint", "Release", "Advance", "Reset", "Skip"],
  ...[
    "Acquire",
    "ForceRelease",
    "Enqueue",
    "Redrive",
    "Discard",
    "Replay",
    "PauseQueue",
    "ResumeQueue",
    "Resolve",
    "Forget",
    "StartRun",
    "ApplyRun",
    "EndRun",
    "Erase",
    "Upgrade",
    "AcceptLoss",
    "ReadBackup",
    "Merge",
  ],
];

type Relay = Awaited<ReturnType<typeof startConsole>>;
const folder = freshFolder();
let browser: Browser;
let open: Lab;
let readOnly: Lab;
let secured: Lab;
let relay: Relay;
beforeAll(async () => {
  const access = join(folder.path, "access.yaml");
  writeFileSync(access, accessFileText(ENTRIES.filter(({ tokens }) => tokens !== undefined)));
  [browser, open, readOnly, secured] = await Promise.all([
    launchChromium(),
    startLab({}, { inbox: false }),
    startLab({ ONCEWARD_WEB_READ_ONLY: "true", ONCEWARD_JOURNAL: "90d" }, { inbox: false }),
    startLab({ ONCEWARD_ACCESS: access }, { inbox: false, token: TOKENS.root }),
  ]);
  for (const lab of [open, readOnly, secured]) await addUnknown(lab.call, 2);
  relay = await startConsole(["--address", open.sidecar.ready.listen]);
}, 180_000);
afterAll(async () => {
  await browser?.close();
  relay?.signal("SIGKILL");
  for (const lab of [open, readOnly, secured]) await lab?.stop();
  folder.remove();
});

async function visit(url: string): Promise<User> {
  const { page } = await openTab(browser, url);
  onTestFinished(() => page.close());
  return new User(page);
}

function post(url: string, path: string, message: object, headers: Record<string, string> = {}): Promise<Response> {
  const secret = { "onceward-console-secret": /secret=(.*)/.exec(url)?.[1] ?? "" };
  const init = { method: "POST", body: JSON.stringify(message) };
  return fetch(new URL(path, url), { ...init, headers: { "content-type": "application/json", ...secret, ...headers } });
}

async function isIntact(lab: Lab): Promise<boolean> {
  return (await lab.call("IdempotencyService/Get", { address })).found;
}

describe("the console's files", () => {
  it("are under 100 kB compressed, and 50 kB more for the code that only Reconcile and Verify load", async () => {
    const { files } = await buildConsole();
    const common = new Set([...files.keys()].filter((name) => !name.endsWith(".js") || /^(main|plot)\b/.test(name)));
    for (const name of common) {
      const source = new TextDecoder().decode(files.get(name));
      for (const [, imported = ""] of source.matchAll(/(?:from|import)"\.\/([^"]+)"/g)) common.add(imported);
    }
    const sizeOf = (names: Iterable<string>) =>
      [...names].reduce((sum, name) => sum + gzipSync(files.get(name) ?? "").length, 0);
    expect(sizeOf(common)).toBeLessThan(100_000);
    expect(sizeOf(files.keys()) - sizeOf(common)).toBeLessThan(50_000);
  });

  it("are compressed, revalidated, and served with a strict policy", async () => {
    const { headers } = await fetch(open.url, { headers: { accept: "text/html" } });
    expect(headers.get("content-encoding")).toBe("gzip");
    expect(headers.get("content-security-policy")).toMatch(/^default-src 'none'; .*frame-ancestors 'none'/);
    expect(headers.get("content-security-policy")).not.toContain("unsafe");
    const again = await fetch(open.url, {
      headers: { accept: "text/html", "if-none-match": headers.get("etag") ?? "" },
    });
    expect(again.status).toBe(304);
    for (const path of ["assets/none.js", "assets/..%2fpackage.json", "package.json"]) {
      expect((await fetch(open.url + path)).status).toBe(404);
    }
  });
});

describe.each(["the sidecar", "onceward console"])("served by %s", (server) => {
  const urlOf = () => (server === "the sidecar" ? open.url : relay.url);

  it.each(["localhost", "127.0.0.1"])(
    "a page on %s with another port can neither read, act nor frame",
    async (host) => {
      const site = await openService((_, response) =>
        response.setHeader("content-type", "text/html").end("<p>another site"),
      );
      onTestFinished(() => site.close());
      const base = new URL("/", urlOf()).href;
      const { page } = await visit(`http://${site.address.replace("127.0.0.1", host)}`);
      const results = await page.evaluate(
        async ({ base, forget, body }) => {
          const headers = { "content-type": "application/json" };
          const tries: [string, RequestInit][] = [
            [forget, { method: "POST", body, headers }],
            [forget, { method: "POST", body }],
            [forget, { method: "POST", body, headers, mode: "no-cors" }],
            [forget, { method: "POST", body: new Blob([body], { type: "application/json" }), mode: "no-cors" }],
            ["assets/settings.json", {}],
          ];
          return Promise.all(
            tries.map(([path, init]) =>
              fetch(base + path, init).then(
                (got) => got.text(),
                () => "",
              ),
            ),
          );
        },
        { base, forget: FORGET, body: JSON.stringify({ address }) },
      );
      expect(results).toEqual(["", "", "", "", ""]);
      const refused = page.waitForEvent("console", (message) => message.text().includes("frame-ancestors"));
      await page.setContent(`<iframe src="${base}"></iframe>`);
      await refused;
      expect(await isIntact(open)).toBe(true);
    },
  );

  it("a foreign Host or Origin is rejected", async () => {
    expect((await post(urlOf(), FORGET, { address }, { origin: "https://shop.example" })).status).toBe(403);
    const headers = { host: "shop.example", accept: "text/html" };
    const status = await new Promise((resolve) =>
      request(urlOf(), { headers }, (got) => resolve(got.resume().statusCode)).end(),
    );
    expect(status).toBe(403);
  });

  it("read-only mode hides the actions and rejects every write", async () => {
    const own =
      server === "the sidecar"
        ? undefined
        : await startConsole(["--address", readOnly.sidecar.ready.listen], { ONCEWARD_WEB_READ_ONLY: "true" });
    onTestFinished(() => own?.signal("SIGKILL"));
    const url = own?.url ?? readOnly.url;
    for (const path of ROUTES.keys()) {
      const { message = "" } = Object(await (await post(url, path, {})).json());
      expect(message.includes("read-only"), path).toBe(WRITES.includes(path.split("/")[2] ?? ""));
    }
    expect((await post(url, FORGET, { address })).status).toBe(403);
    expect(await isIntact(readOnly)).toBe(true);
    const user = await visit(url);
    await user.sees("Read-only");
    await user.open("Records");
    await user.follow("bulk-0");
    await user.sees("Timeline");
    expect(await user.page.locator("[aria-haspopup]").count()).toBe(0);
    await finish(readOnly.call, [{ ...address, key: `paid-${server}` }]);
    await user.open("Records");
    await user.follow(/^Finished$/);
    await user.follow(`paid-${server}`);
    await user.sees("Timeline");
    expect(await user.page.locator("[aria-haspopup]").allInnerTexts()).toEqual(["Show result…"]);
  });
});

describe("onceward console", () => {
  it("needs its secret, which leaves the address bar and survives a reload", async () => {
    const base = new URL("/", relay.url).href;
    expect(base).toMatch(/^http:\/\/127\.0\.0\.1:/);
    for (const url of [base, `${base}#/?secret=wrong`]) expect((await post(url, FORGET, { address })).status).toBe(401);
    expect((await fetch(`${base}assets/settings.json`)).status).toBe(401);
    const user = await visit(base);
    await user.sees("Open the console's full URL");
    await user.page.goto(relay.url);
    await user.sees("Needs attention");
    expect(user.page.url()).toBe(`${base}#/?ns=payments`);
    await user.page.reload();
    await user.sees("Needs attention");
  });

  it("acts with the role of its credential, and exits on Ctrl-C", async () => {
    const own = await startConsole(["--address", secured.sidecar.ready.listen], { ONCEWARD_TOKEN: TOKENS.observer });
    onTestFinished(() => own.signal("SIGKILL"));
    expect((await post(own.url, FORGET, { address })).status).toBe(403);
    await (await visit(own.url)).sees("(observer)");
    own.signal("SIGINT");
    expect(await own.exited).toMatchObject({ code: 0 });
  });

  it.each([
    ["no token", () => ["--address", secured.sidecar.ready.listen], /rejected the request.*token/i],
    ["no sidecar", () => ["--address", `unix:${folder.path}/none.sock`], /cannot reach a sidecar/],
    [
      "a port in use",
      () => ["--address", open.sidecar.ready.listen, "--port", new URL(open.url).port],
      /set --port to another port/,
    ],
    [
      "a bad trace URL",
      () => ["--address", open.sidecar.ready.listen, "--trace-url", "javascript:{trace_id}"],
      /must be an http or https URL/,
    ],
  ])("names the fix for %s", async (_, args, message) => {
    const failed = spawnSidecar({}, [process.execPath, MAIN, "console", ...args()]);
    expect((await failed.exited).code).toBeGreaterThan(1);
    expect(failed.stderr()).toMatch(message);
  });
});

describe("with access control, the page", () => {
  async function signIn(user: User, token: string): Promise<void> {
    await user.type("Access token", token);
    await user.press("Sign in");
  }

  it("asks for a token and keeps it in memory only", async () => {
    const user = await visit(secured.url + RECORD.replace("bulk-0", "bulk-1"));
    await signIn(user, TOKENS.unknown);
    await user.page.getByRole("alert").waitFor();
    expect(await flaws(user.page)).toEqual([]);
    await signIn(user, ` ${TOKENS.operator}\u200b`);
    await user.press("Allow retry…");
    await user.confirm("Allow a retry", "not at the provider");
    await user.close("The next retry will run the effect.");
    await user.sees("credential operator");
    const saved = await user.page.evaluate(
      "JSON.stringify([localStorage, sessionStorage, document.cookie, location.href])",
    );
    expect(saved).not.toContain("ow_");
    await user.page.reload();
    await user.sees("This sidecar has access control");
  });

  it("offers an observer no actions, and the server rejects them", async () => {
    const user = await visit(secured.url + RECORD);
    await signIn(user, TOKENS.observer);
    await user.sees("Timeline");
    expect(await user.page.locator("[aria-haspopup]").count()).toBe(0);
    expect(await user.page.getByRole("main").innerText()).not.toMatch(/token/i);
    await user.open("Audit");
    await user.sees("The audit log needs the role operator");
    await user.page.goto(`${secured.url}#/records?ns=foreign`);
    await user.sees(/has no access in namespace foreign/);
    expect((await post(secured.url, FORGET, { address }, { authorization: `Bearer ${TOKENS.observer}` })).status).toBe(
      403,
    );
    expect(await isIntact(secured)).toBe(true);
  });
});
