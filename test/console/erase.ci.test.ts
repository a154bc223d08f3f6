import type { Browser } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { downstreamKeyOf } from "../../src/reconcile/downstream-key.ts";
import { parseCommandLine } from "../support/command-line.ts";
import { flaws, type Lab, launchChromium, openTab, settled, startLab } from "./lab.ts";
import { User } from "./user.ts";

const namespace = "payments";
const UUID = "8e03978e-40d5-43e8-bc93-6894a57f9324";

let browser: Browser;
let lab: Lab;
let user: User;
let problems: string[];
beforeAll(async () => {
  [browser, lab] = await Promise.all([launchChromium(), startLab()]);
  await lab.call("InboxService/Enqueue", { namespace, topic: "balances", key: "parked", stream: "s", sequence: 3 });
  const tab = await openTab(browser, `${lab.url}#/?ns=${namespace}`, {
    permissions: ["clipboard-read", "clipboard-write"],
  });
  [user, problems] = [new User(tab.page, "keyboard"), tab.problems];
  await settled(tab.page);
}, 180_000);
afterAll(async () => {
  await browser?.close();
  await lab?.stop();
});
afterEach(async () => {
  expect([...problems, ...(await flaws(user.page))]).toEqual([]);
});

const audited = async (action: string) => (await lab.call("AdminService/ListAudit", { namespace, action })).entries;

it("finds a request by its bare Idempotency-Key, and copies its downstream key", async () => {
  const address = { namespace, operation: "POST /orders", stream: "", key: `${"a".repeat(32)}:${UUID}` };
  const { attempt } = await lab.call("IdempotencyService/Begin", { address });
  await lab.call("IdempotencyService/Renew", { address, fencingToken: attempt?.fencingToken, endLease: true });
  await user.search(UUID.toUpperCase());
  await user.sees("Found 1 record");
  await user.follow(UUID);
  await user.sees(downstreamKeyOf(address));
  await user.type("Part (optional)", "card");
  await user.sees(downstreamKeyOf(address, "card"));
  await user.press("Copy the downstream key");
  await expect.poll(() => user.page.evaluate("navigator.clipboard.readText()")).toBe(downstreamKeyOf(address, "card"));
});

it("erases a result that is on the screen", async () => {
  const address = { namespace, operation: "signup", key: "user-7" };
  const fencingToken = (await lab.call("IdempotencyService/Begin", { address })).attempt?.fencingToken;
  await lab.call("IdempotencyService/Complete", {
    address,
    fencingToken,
    kind: "SUCCEEDED",
    result: { body: "secret" },
  });
  await user.search("user-7");
  await user.follow("user-7");
  await user.press("Show result…");
  await user.confirm("Show result", "ticket 7");
  await user.sees("secret");
  await user.press("Erase…");
  await user.confirm("Erase", "request-7");
  await user.close("The data is erased.");
  await user.page.getByText("secret").waitFor({ state: "detached" });
  expect((await parseCommandLine(user.commands.at(-1)?.split(" ").slice(1) ?? [])).unknown).toEqual([]);
  expect((await lab.call("IdempotencyService/Get", { address })).record?.resultOmitted).toBe(true);
});

it("finds a parked event, audits its body only when it is shown, and erases it once no target waits", async () => {
  await user.search("parked");
  await user.sees("Found 1 event in the inbox");
  await user.follow("parked");
  await user.sees("Each read is audited");
  expect(await audited("read_event")).toEqual([]);
  await user.press("Show request");
  await user.sees("Sent with");
  const erase = async (outcome: string) => {
    await user.press("Erase…");
    await user.confirm("Erase", "request-8");
    await user.close(outcome);
  };
  await erase("A target has not received the event");
  await lab.call("InboxService/Discard", { namespace, source: "balances", target: "ledger", state: "PARKED" });
  await erase("The data is erased.");
  await user.sees("The body and headers were erased");
  expect(await audited("read_event")).toMatchObject([{ key: "parked" }]);
});

it("does not link the audit entry of a list to a record", async () => {
  // Only a sidecar with access control writes such an entry, so the key is removed from a real one.
  await user.page.route("**/*AdminService/ListAudit", async (route) => {
    const { entries } = await (await route.fetch()).json();
    const read = entries.find(({ action }: { action: string }) => action === "read_result");
    await route.fulfill({ json: { entries: [{ ...read, operation: "", key: "" }], nextPageToken: "" } });
  });
  await user.open("Audit");
  await user.sees("A list of records with checkpoint data");
  expect(await user.row("Read result").getByRole("link").count()).toBe(0);
  await user.page.unrouteAll({ behavior: "ignoreErrors" });
});
