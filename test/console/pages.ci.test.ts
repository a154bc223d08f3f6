import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { promisify } from "node:util";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { stageIncident } from "../../src/demo/incident.ts";
import { eventually } from "../support/eventually.ts";
import { MAIN } from "../support/program.ts";
import { RedisServer } from "../support/redis-server.ts";
import { awkward, flaws, type Lab, launchChromium, openTab, pagesOf, settled, startLab } from "./lab.ts";
import { User } from "./user.ts";

const namespace = "payments";
const TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736";

let browser: Browser;
let lab: Lab;
beforeAll(async () => {
  [browser, lab] = await Promise.all([
    launchChromium(),
    startLab({ ONCEWARD_JOURNAL: "90d", ONCEWARD_WEB_TRACE_URL: "https://traces.example/t/{trace_id}" }),
  ]);
  await stageIncident(lab.call, awkward);
}, 180_000);
afterAll(async () => {
  await browser?.close();
  await lab?.stop();
});

async function visit(url: string, options?: Parameters<typeof openTab>[2]): Promise<User> {
  const { page, problems } = await openTab(browser, url, options);
  onTestFinished(async () => {
    await page.close();
    expect(problems).toEqual([]);
  });
  return new User(page);
}

function recordUrl(key: string, operation = "export"): string {
  return `${lab.url}#/record?${new URLSearchParams({ ns: namespace, operation, key })}`;
}

/** Leaves a retryable record, or a succeeded one if there is a result. */
async function addRecord(key: string, result?: { readonly body: Uint8Array }, operation = "export") {
  const address = { namespace, operation, key };
  const { attempt } = await lab.call("IdempotencyService/Begin", { address });
  const ending = result
    ? ({ kind: "SUCCEEDED", result } as const)
    : ({ kind: "RETRYABLE", error: "@SUM(A1)" } as const);
  await lab.call("IdempotencyService/Complete", { address, fencingToken: attempt?.fencingToken, ...ending });
  return address;
}

describe("with the longest texts, HTML and right-to-left text in every field", () => {
  beforeAll(async () => {
    const reused = { key: awkward("restarted", 512), stream: awkward("wallet-9", 256), sequence: 1 };
    await lab.call("InboxService/Enqueue", { namespace, topic: "balances", ...reused });
    const stale = { namespace, source: "balances", target: "ledger", state: "STALE" } as const;
    await eventually(async () => (await lab.call("InboxService/ListDeliveries", stale)).deliveries.length === 1);
  });

  it.each([
    { width: 1280, colorScheme: "light" },
    { width: 390, colorScheme: "dark" },
  ] as const)(
    "every page is accessible and fits $width pixels, and all text stays text",
    { timeout: 300_000 },
    async ({ width, colorScheme }) => {
      const user = await visit(lab.url, { viewport: { width, height: 800 }, colorScheme });
      const { page } = user;
      for (const [name, fragment] of Object.entries(pagesOf(awkward))) {
        await page.goto(lab.url + fragment);
        await settled(page);
        const text = await page.getByRole("main").innerText();
        if (!["overview", "inbox", "health", "reconcile", "verify"].includes(name))
          expect(text, name).toContain("<img src=x");
        expect(text, name).not.toContain("\u202e");
        expect(await page.locator('main img, main b, a:not([href^="#/"]), [role="alert"]').count(), name).toBe(0);
        expect(await flaws(page), name).toEqual([]);
      }
      await user.press("Skip…", user.row("account-42"));
      expect(await flaws(page)).toEqual([]);
      // The history cuts a long error, which must not make it look like that of the next attempt.
      await page.goto(lab.url + pagesOf(awkward).record);
      expect(await page.locator(".timeline > li").nth(1).innerText()).not.toContain("timed out");
    },
  );

  it.each([awkward("-$(exit 3)`x`'\n", 512), "--help"])(
    "the command in a dialog does the same in a shell (%#)",
    async (key) => {
      const address = await addRecord(key);
      const user = await visit(recordUrl(key));
      await user.press("Mark succeeded…");
      await user.type("Reason", "it's $HOME");
      await user.sees("$HOME", user.dialog.locator("code"));
      const command = await user.dialog.locator("code").textContent();
      const env = {
        PATH: `${dirname(process.execPath)}:${process.env.PATH}`,
        ONCEWARD_ADDRESS: lab.sidecar.ready.listen,
        MAIN,
      };
      await promisify(execFile)("bash", ["-c", `onceward() { node "$MAIN" "$@"; }; ${command}`], { env });
      expect((await lab.call("IdempotencyService/Get", { address })).record).toMatchObject({
        state: "SUCCEEDED",
        resultOmitted: true,
      });
      expect((await lab.call("AdminService/ListAudit", { namespace, subject: key })).entries).toMatchObject([
        { reason: "it's $HOME" },
      ]);
    },
  );
});

describe("the console", () => {
  it("exports CSV in which no cell is a formula", async () => {
    await addRecord("=1+1", undefined, "sheet");
    const user = await visit(`${lab.url}#/records?ns=payments&operation=sheet`);
    const download = user.page.waitForEvent("download");
    await user.press("Export CSV");
    const [header, row, end] = readFileSync(await (await download).path(), "utf8").split("\r\n");
    expect(header).toMatch(/^\ufeffnamespace,operation,stream,key,.*,parent_key,outcome,held$/);
    expect(row).toMatch(/^payments,sheet,,'=1\+1,RETRYABLE,1,,'@SUM\(A1\),/);
    expect(end).toBe("");
  });

  it("shows a binary result in hex", async () => {
    await addRecord("binary", { body: Uint8Array.of(0xff, 0, 0x3c, 0x62) });
    const user = await visit(recordUrl("binary"));
    await user.press("Show result…");
    await user.confirm("Show result", "debugging");
    await user.sees(/000000 +ff 00 3c 62 +\.\.<b/);
  });

  it("links a trace id, and shows local time with UTC on hover", async () => {
    const address = { namespace, operation: "export", key: "traced" };
    const headers = { "content-type": "application/json", traceparent: `00-${TRACE_ID}-00f067aa0ba902b7-01` };
    await fetch(`${lab.url}onceward.v1.IdempotencyService/Begin`, {
      method: "POST",
      headers,
      body: JSON.stringify({ address }),
    });
    const { page } = await visit(recordUrl("traced"), { timezoneId: "Asia/Kolkata" });
    expect(await page.getByRole("link", { name: TRACE_ID }).first().getAttribute("href")).toBe(
      `https://traces.example/t/${TRACE_ID}`,
    );
    const createdAt = new Date((await lab.call("IdempotencyService/Get", { address })).record?.createdAt ?? "");
    const created = page.locator("dt:has-text('Created') + dd time");
    expect(await created.innerText()).toContain(
      createdAt.toLocaleTimeString("en-US", { timeZone: "Asia/Kolkata" }).slice(0, -3),
    );
    expect(await created.getAttribute("title")).toMatch(new RegExp(`${createdAt.toISOString().slice(11, 19)}.* UTC`));
  });

  it("keeps the scope of a search out of the URL", async () => {
    const user = await visit(`${lab.url}#/find?ns=payments`);
    await user.type("Key or event id", "k-1");
    await user.activate(user.page.getByText("The key is an HTTP Idempotency-Key"));
    await user.type("Scope", "Bearer secret");
    await user.type("Further scope parts", "header:x-tenant = acme\n");
    const sent = user.page.waitForRequest("**/FindRecords");
    await user.press("Find");
    expect((await sent).postDataJSON()).toMatchObject({
      key: "k-1",
      scope: "Bearer secret",
      scopeParts: { "header:x-tenant": "acme" },
    });
    await user.sees("No record found");
    expect(user.page.url()).toBe(`${lab.url}#/find?ns=payments&key=k-1`);
  });

  it("remembers the chosen theme", async () => {
    const user = await visit(lab.url, { colorScheme: "light" });
    await user.press("Switch to the dark theme");
    await user.page.reload();
    await user.sees("Needs attention");
    expect(await user.page.evaluate("getComputedStyle(document.body).backgroundColor")).toBe("rgb(13, 15, 20)");
  });

  it("updates live, and makes no calls while it is paused", async () => {
    const address = await addRecord("live");
    const user = await visit(lab.url);
    await user.page.clock.install();
    await user.page.goto(recordUrl("live"));
    await user.page.reload();
    await user.sees("The effect has not completed.");
    await lab.call("AdminService/Resolve", { address, resolution: "FAILED" });
    await user.sees("The effect failed permanently.");
    await user.press("Live");
    await user.sees("Resolve as failed");
    await lab.call("AdminService/Forget", { address });
    const calls: string[] = [];
    user.page.on("request", (request) => calls.push(request.url()));
    await user.page.clock.runFor(60_000);
    expect(calls).toEqual([]);
    await user.press("Paused");
    await user.sees("There is no such record");
  });

  it("keeps a link that is opened just before it has chosen the first namespace", async () => {
    await addRecord("linked");
    const user = await visit(lab.url);
    await user.page.goto("about:blank"); // so that no poll of the first page is intercepted
    // This changes the URL without `hashchange`, as in the moment before the browser delivers that event.
    await user.page.route("**/ListNamespaces", async (route) => {
      await user.page.evaluate(`history.replaceState(null, "", ${JSON.stringify(recordUrl("linked"))})`);
      await route.continue();
    });
    await user.page.goto(lab.url);
    await user.page.locator("h1").waitFor();
    await user.page.unrouteAll({ behavior: "wait" });
    expect(user.page.url()).toBe(recordUrl("linked"));
    await user.sees("The effect has not completed.");
  });

  it.for([
    ["Cancel", 'button("Cancel").click()'],
    ["Escape", "dialog.requestClose()"],
  ] as const)("keeps an action that is opened just after %s has closed another", async ([key, close]) => {
    await addRecord(key);
    const user = await visit(recordUrl(key));
    await user.press("Mark failed…");
    await user.dialog.waitFor();
    // The browser delivers `close` with its next frame, which is after the second click.
    await user.page.evaluate(`(async () => {
      const dialog = document.querySelector("dialog");
      const button = (name) => [...document.querySelectorAll("button")].find((one) => one.textContent === name);
      const closed = new Promise((resolve) => dialog.addEventListener("close", resolve));
      ${close};
      button("Forget…").click();
      await closed;
    })()`);
    await user.confirm("Forget", "a test order");
    await user.close("forgotten");
  });

  it("says what to do next when it is empty, the store is down or the sidecar is gone", async () => {
    const redis = await RedisServer.start();
    const empty = await startLab({ ONCEWARD_STORE: redis.url() }, { inbox: false });
    onTestFinished(() => empty.stop().then(() => redis.stop()));
    const user = await visit(empty.url);
    const texts = {
      Records: "find it by its key",
      Inbox: "to a webhook or topic",
      Streams: "look it up by name",
      Leases: "onceward lease run",
      Retries: "Figures appear when",
      Audit: "No operator actions yet",
    };
    for (const [section, text] of Object.entries(texts)) {
      await user.open(section);
      await user.sees(text);
    }
    await redis.stop();
    await user.open("Overview");
    await user.follow("1 shard is not serving");
    await user.sees("Unavailable", user.page.getByRole("table", { name: "Shards" }));
    empty.sidecar.signal("SIGKILL");
    await user.sees(/check that onceward is still running there/);
  });
});
