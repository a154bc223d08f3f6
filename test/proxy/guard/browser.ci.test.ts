import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { eventually } from "../../support/eventually.ts";
import { guardedService, openService, type Service } from "../../support/guarded.ts";
import { findTool, hasTool } from "../../support/tools.ts";

describe.skipIf(!hasTool("chromium"))("a page of another origin in Chromium", () => {
  let browser: Browser;
  let page: Page;
  let site: Service;
  beforeAll(async () => {
    site = await openService((_, response) => response.setHeader("content-type", "text/html").end("<p>shop"));
    const executablePath = findTool("chromium") ?? "chromium";
    const args = ["--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--no-proxy-server"];
    browser = await chromium.launch({ executablePath, args });
    page = await browser.newPage();
    await page.goto(`http://${site.address}`);
  }, 180_000);
  afterAll(async () => {
    await browser?.close();
    await site.close();
  });

  /** An API whose fixed list of allowed headers lacks the key header. It never responds at /slow. */
  async function openApi(route: object, origin = `http://${site.address}`) {
    const http = { routes: [{ scope: "shared", ...route }] };
    const { service, guard } = await guardedService({ http }, ({ method, url }, response) => {
      response.setHeader("Access-Control-Allow-Origin", origin).setHeader("Access-Control-Allow-Credentials", "true");
      if (method === "OPTIONS") response.setHeader("Access-Control-Allow-Headers", "Content-Type, Authorization").end();
      else if (url === "/crash") response.destroy();
      else if (url !== "/slow") response.end("paid");
    });
    const post = (path: string, headers: Record<string, string> = { "Idempotency-Key": "k" }) =>
      page.evaluate(
        async (sent) => {
          const response = await fetch(sent.url, { method: "POST", headers: sent.headers, credentials: "include" });
          await response.text();
          return { status: response.status, ...Object.fromEntries(response.headers) };
        },
        { url: guard.url + path, headers },
      );
    return { post, posts: () => service.seen.filter(({ method }) => method === "POST").length };
  }

  it("sends a key, and reads the replay and the 422", async () => {
    const { post, posts } = await openApi({});
    expect(await post("/pay")).toMatchObject({ status: 200 });
    expect(await post("/pay")).toMatchObject({ status: 200, "idempotent-replayed": "true" });
    expect(await post("/refund")).toMatchObject({ status: 422, "x-should-retry": "false" });
    expect(posts()).toBe(1);
  });

  it("reads the 409 with its Retry-After", async () => {
    const { post, posts } = await openApi({ wait: "0s" });
    post("/slow").catch(() => {});
    await eventually(() => posts() === 1, { timeout: 30_000 });
    expect(await post("/slow")).toMatchObject({ status: 409, "retry-after": expect.stringMatching(/^\d+$/) });
  });

  it("reads the guard's 502, also when it is replayed", async () => {
    const { post } = await openApi({ ambiguous: "store" });
    expect(await post("/crash")).toMatchObject({ status: 502 });
    expect(await post("/crash")).toMatchObject({ status: 502, "idempotent-replayed": "true" });
  });

  it("reads an error only if the request needed a preflight", async () => {
    const { post } = await openApi({ required: true });
    expect(await post("/pay", { "Content-Type": "application/json" })).toMatchObject({ status: 400 });
    expect(await post("/pay", { Authorization: "Bearer alice" })).toMatchObject({ status: 400 });
    await expect(post("/pay", {})).rejects.toThrow("Failed to fetch");
  });

  it("stays blocked if the service does not allow its origin, or the route is not guarded", async () => {
    for (const { post, posts } of [await openApi({}, "https://other.example"), await openApi({ mode: "off" })]) {
      await expect(post("/pay")).rejects.toThrow("Failed to fetch");
      expect(posts()).toBe(0);
    }
  });

  it("pays once when a form with a hidden key is submitted twice", async () => {
    const { service, guard } = await guardedService({ http: { routes: [{ key: "form:token", scope: "shared" }] } });
    await page.setContent(`<iframe name="result"></iframe><form method="post" action="${guard.url}/pay" target="result">
      <input type="hidden" name="token" value="a/b c"><button>Pay</button></form>`);
    for (const _ of [1, 2]) await Promise.all([page.waitForResponse(`${guard.url}/pay`), page.click("button")]);
    expect(service.seen.map(({ body }) => body)).toEqual(["token=a%2Fb+c"]);
    expect(guard.deps.http.countOf("replayed")).toBe(1);
  });
});
