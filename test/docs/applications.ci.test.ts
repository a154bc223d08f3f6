/** The manual's advice for applications behind the guard and the inbox. Each test shows the problem and its fix. */
import { describe, expect, it } from "vitest";
import { event, eventually, openLab, PATH, QUICK } from "../proxy/inbox/lab.ts";
import { guardedService } from "../support/guarded.ts";
import { sendNow } from "../support/webhook-lab.ts";
import { HMAC_SENDER } from "../support/webhook-senders.ts";
import { page } from "./followed.ts";

describe("the guard", () => {
  it.each([
    [[], 403],
    [[403], 201],
  ])("with retry_on: %j, responds to a retry with a renewed CSRF token with %i", async (statuses, expected) => {
    const http = { routes: [{ scope: "cookie:session", ...(statuses.length > 0 && { retry_on: statuses }) }] };
    const { guard } = await guardedService({ http }, ({ headers }, response) => {
      response.writeHead(headers["x-csrf-token"] === "new" ? 201 : 403).end();
    });
    const post = (token: string) => guard.post("/", "k", { headers: { cookie: "session=a", "x-csrf-token": token } });
    expect((await post("old")).status).toBe(403);
    await guard.advance(1);
    expect((await post("new")).status).toBe(expected);
  });

  it.each([401, 408, 409, 425, 429])("with the guide's ambiguous_on, holds the key after a %i", async (status) => {
    const [, listed = ""] = /ambiguous_on: (\[.*?\])/.exec(page("docs/guard.md")) ?? [];
    let charges = 0;
    const http = { routes: [{ ambiguous_on: JSON.parse(listed) }] };
    const { guard } = await guardedService({ http }, (_, response) => response.writeHead(status).end(`${++charges}`));
    await guard.post("/", "k");
    await guard.advance(60_000);
    const retry = await guard.post("/", "k");
    expect([charges, await retry.text()]).toEqual([1, expect.stringContaining("outcome-unknown")]);
  });

  it("tells a client whose retry has a new JSON-RPC id that a new key would execute again", async () => {
    const { guard } = await guardedService({});
    await guard.post("/mcp", "k", { body: '{"id":1}' });
    const retry = await guard.post("/mcp", "k", { body: '{"id":2}' });
    expect([retry.status, await retry.text()]).toEqual([422, expect.stringMatching(/be identical.*executes again/)]);
  });

  it.each([502, 503])("holds the key after a %i from a proxy behind it", async (status) => {
    const { guard } = await guardedService({}, (_, response) => response.writeHead(status).end());
    await guard.post("/", "k");
    expect(await (await guard.post("/", "k")).text()).toContain("outcome-unknown");
  });
});

describe("the inbox", () => {
  const TOKEN = "0123456789abcdef0123";
  const IN_QUERY = { scheme: "token", token: "query:token", secrets: "env:TOKEN", id: "none" };
  const form = (token: string) => ({ headers: {}, body: Buffer.from(`token=${token}`) });

  it("keeps the URL if its token is last, and the body if it has another token", async (context) => {
    const lab = await openLab(context, undefined, { webhook: IN_QUERY, env: { TOKEN } });
    const last = `${PATH}?o=1&token=${TOKEN}`;
    await lab.post(form(TOKEN), `${PATH}?token=${TOKEN}&o=1`);
    await lab.settled();
    await lab.post(form("of-the-sender"), last);
    await lab.settled();
    expect(lab.upstream.received.map(({ url, body }) => [url, String(body)])).toEqual([
      [last, expect.stringMatching(/^token=\*+$/)],
      [last, "token=of-the-sender"],
    ]);
    expect(lab.messages()).toContainEqual(expect.stringContaining("Use a token that is not in the body"));
  });

  it.for([
    ["body", 2],
    ["none", 3],
  ] as const)("under id: %s, delivers %i of three statuses that return to the first", async ([id, count], context) => {
    const lab = await openLab(context, undefined, { webhook: { scheme: "hmac", ...HMAC_SENDER, id } });
    await lab.accept(...["active", "past_due", "active"].map((status) => sendNow("hmac", { status })));
    await lab.settled();
    expect(lab.upstream.received).toHaveLength(count);
  });

  it.for([
    [{ events: ["issues"], stream: "json:/issue", sequence: "json:/n" }, ["edited"]],
    [{}, ["edited", "opened"]],
  ] as const)("with %j, delivers %j after an outage", async ([webhook, expected], context) => {
    const lab = await openLab(context, undefined, { webhook, targets: { upstream: { ...QUICK, max_attempts: 0 } } });
    lab.upstream.respond = () => 502;
    await lab.accept(
      ...["opened", "edited"].map((id, n) => event(id, { issue: 1, n }, { "x-github-event": "issues" })),
    );
    await eventually(() => expect(lab.upstream.ids()).toContain("edited"));
    const accepted: string[] = [];
    lab.upstream.respond = ({ id }) => accepted.push(id) && 200;
    await lab.settled();
    expect(accepted.sort()).toEqual(expected);
  });

  it("deletes the kept payloads once keep is 0s", async (context) => {
    const lab = await openLab(context, undefined);
    await lab.accept(event("a"));
    await eventually(async () => expect((await lab.status())?.keptBytes).toBeGreaterThan(0));
    await lab.reload({ webhook: { inbox: { keep: "0s" } } });
    await eventually(async () => expect((await lab.status())?.keptBytes).toBe(0));
  });
});
