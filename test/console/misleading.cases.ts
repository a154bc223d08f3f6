/** Files, inputs and states in which the console could mislead an operator. They run after the tasks. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import Papa from "papaparse";
import { expect, it, onTestFinished } from "vitest";
import { paste } from "../cli/process.ts";
import { eventually } from "../support/eventually.ts";
import { freshFolder } from "../support/sidecar.ts";
import { flaws, type Lab } from "./lab.ts";
import type { User } from "./user.ts";

const namespace = "payments";
const POLL = { timeout: 60_000 };
const KEYS = ["order-1013", "order-1014", "order-1016", "order-1017"];
const WITH_REMARK =
  "Zahlungen Januar 2027;;;;\nTransaktion;Referenz;Betrag;Status;\nch_1013;order-1013;12,50;Paid;\n" +
  "ch_1014;order-1014;7,00;Paid;Kunde angerufen\nch_1016;order-1016;1,00;Paid;\nch_1017;order-1017;1,00;Paid;\n";

export type Scene = () => { readonly user: User; readonly lab: Lab };

export async function hold({ call }: Lab, operation: string, keys: readonly string[]): Promise<void> {
  const addresses = keys.map((key) => ({ namespace, operation, key }));
  const items = addresses.map((address) => ({ address, leaseMs: 100, lapsePolicy: "HOLD" }) as const);
  await call("IdempotencyService/BeginBatch", { items });
  for (const address of addresses) {
    await expect
      .poll(async () => (await call("IdempotencyService/Get", { address })).record?.state, POLL)
      .toBe("UNKNOWN");
  }
}

export async function visit({ page }: User, name: string, params: Readonly<Record<string, string>> = {}) {
  await page.goto(`${page.url().split("#")[0]}#/${name}?${new URLSearchParams({ ns: namespace, ...params })}`);
}

const table = (user: User, name: string) => user.page.getByRole("table", { name, exact: true });
const field = (user: User, label: string) => user.page.getByLabel(label, { exact: true });

async function usePeriod(user: User): Promise<void> {
  await user.type("Export starts", "2020-01-01 00:00 UTC");
  await user.type("Export is complete until", new Date().toISOString());
  await user.type("Margin in minutes", "0");
  await user.press("Use this period");
}

export function fileCases(scene: Scene): void {
  it("sees the header row and the separator, and frees no key by choosing the wrong ones", async () => {
    const { user, lab } = scene();
    await hold(lab, "remark", KEYS);
    await visit(user, "reconcile", { operation: "remark" });
    await user.chooseFiles({ "zahlungen.csv": Buffer.from(WITH_REMARK) });
    await user.sees("Apply to 4 records…");
    const shown = (label: string) => () => field(user, label).locator("option:checked").innerText();
    await expect.poll(shown("Header row"), POLL).toBe("Detected: row 2");
    await expect.poll(shown("Separator"), POLL).toBe("Detected: semicolon");
    expect(await flaws(user.page)).toEqual([]);
    await user.choose("Separator", "Comma");
    await user.sees("Check the operation, the header row and the separator.");
    await user.choose("Separator", "Semicolon");
    await user.choose("Header row", "Row 4");
    await user.sees("is above the header in row 4", user.row("order-1013"));
    await user.sees("was read as the header", user.row("order-1014"));
    expect(await table(user, "Not in the file").count()).toBe(0);
    await user.choose("Header row", "Row 2");
    await user.press("Apply to 4 records…");
    await user.confirm("Apply", "all four were paid");
    expect(user.commands.at(-1)).toContain("--header-row 2 --separator semicolon");
    await user.close("Resolved 4 records as succeeded.");
  });

  it("leaves a success undecided, also the only one, and so does the equivalent command", async () => {
    const { user, lab } = scene();
    await hold(lab, "marks", ["m-1", "m-2", "m-3"]);
    await visit(user, "reconcile", { operation: "marks" });
    const csv = "Reference,Status\nm-1,Paid\nm-2,Completed\nm-3,Declined\n";
    await user.chooseFiles({ "marks.csv": Buffer.from(csv) });
    await user.sees("Apply to 2 records…");
    await user.choose("Meaning of Status Completed", "Undecided");
    await user.sees("Apply to 1 record…");
    await user.choose("Meaning of Status Paid", "Undecided");
    await user.sees("m-1", table(user, "Undecided"));
    await user.choose("Meaning of Status Declined", "Did not happen");
    await user.sees("m-3", table(user, "Did not happen"));
    await user.choose("Separator", "Comma");
    await user.sees("m-3", table(user, "Did not happen"));
    const meanings = ["Paid", "Completed"].map((value) => field(user, `Meaning of Status ${value}`).inputValue());
    expect(await Promise.all(meanings)).toEqual(["undecided", "undecided"]);
    await user.press("Apply to 1 record…");
    await user.type("Reason", "declined");
    const folder = freshFolder();
    onTestFinished(folder.remove);
    writeFileSync(join(folder.path, "marks.csv"), csv);
    const command = await user.dialog.locator(".command code").innerText();
    const { stdout } = await paste(`cd ${folder.path} && ${command}`, lab.sidecar.ready.listen);
    expect(stdout).toMatch(/marks.csv: header row 1, separator comma.*unchanged: 2.*Released 1 record for a retry/s);
  });

  it("chooses a corrected file again, and finds it with the marks after a look at a record", async () => {
    const { user, lab } = scene();
    await hold(lab, "again", ["a-1", "a-2", "a-3", "a-4"]);
    await visit(user, "reconcile", { operation: "again" });
    const folder = freshFolder();
    onTestFinished(folder.remove);
    const path = join(folder.path, "again.csv");
    const choose = async (csv: string) => {
      writeFileSync(path, csv);
      const chooser = user.page.waitForEvent("filechooser");
      await user.activate(user.page.getByLabel("CSV file"));
      await (await chooser).setFiles(path);
    };
    await choose('Reference,Status\n"a-1,Paid\n');
    await user.sees(/^again.csv: row 2 has a quotation mark/);
    expect(await user.page.getByLabel("CSV file").inputValue()).toBe("");
    await choose("Reference,Status\na-1,Paid\na-2,Declined\nA-3,Paid\n");
    await user.sees('use "The provider changes the letter case of keys" under More options', user.row("a-3"));
    await user.choose("Meaning of Status Declined", "Did not happen");
    await usePeriod(user);
    await user.sees("Apply to 3 records…");
    await user.follow("a-1");
    await user.sees("Timeline");
    await user.page.goBack();
    await user.sees("Apply to 3 records…");
    expect(await field(user, "Meaning of Status Declined").inputValue()).toBe("failed");
    expect(await field(user, "Export starts").inputValue()).toBe("2020-01-01 00:00 UTC");
    await visit(user, "overview");
    await visit(user, "reconcile");
    await user.sees("again.csv");
  });
}

export async function resolveWithText(user: User, lab: Lab, key: string): Promise<void> {
  const address = { namespace, operation: "result", key };
  await visit(user, "record", { operation: "result", key });
  await user.press("Mark succeeded…");
  await user.type("Result (optional)", "{id: 'ch_1'}");
  await user.sees("The result is not valid JSON", user.dialog);
  expect(await user.dialog.getByRole("button", { name: "Resolve as succeeded" }).isDisabled()).toBe(true);
  await user.choose("Stored as", "Plain text");
  await user.confirm("Resolve as succeeded", "its caller reads text");
  await user.close("The record is resolved as succeeded.");
  await user.sees("A result is stored.");
  const { record } = await lab.call("IdempotencyService/Get", { address });
  expect(record?.result).toMatchObject({ body: "{id: 'ch_1'}", contentType: "text/plain; charset=utf-8" });
}

export function recordCases(scene: Scene): void {
  it("stores a result that is not JSON only as plain text, and sees when a result is gone", async () => {
    const { user, lab } = scene();
    await hold(lab, "result", ["text", "none"]);
    await resolveWithText(user, lab, "text");
    await user.press("Erase…");
    await user.confirm("Erase", "a customer asked");
    await user.close("The data is erased.");
    await user.sees("its result is not stored");
    await visit(user, "record", { operation: "result", key: "none" });
    await user.press("Mark succeeded…");
    await user.type("Reason", "paid", user.dialog);
    await user.type("Your name", " ", user.dialog);
    await user.press("Resolve as succeeded", user.dialog);
    expect(await user.dialog.locator("input:invalid").getAttribute("name")).toBe("actor");
    await user.confirm("Resolve as succeeded", "paid");
    await user.close("The record is resolved as succeeded.");
    await user.sees("A client library reports that the result is gone");
  });

  it("exports held records as unknown and held, as the CLI does", async () => {
    const { user, lab } = scene();
    await hold(lab, "sheet", ["s-1"]);
    await visit(user, "records", { operation: "sheet" });
    await user.sees("s-1");
    const download = user.page.waitForEvent("download");
    await user.press("Export CSV");
    const { stdout } = await paste("onceward list -n payments -o sheet --csv", lab.sidecar.ready.listen);
    for (const csv of [readFileSync(await (await download).path(), "utf8"), stdout]) {
      expect(Papa.parse(csv, { header: true, skipEmptyLines: true }).data).toMatchObject([
        { key: "s-1", maybe_executed: "true", outcome: "unknown: may have happened", held: "true" },
      ]);
    }
  });

  it("keeps a search in another namespace", async () => {
    const { user, lab } = scene();
    await lab.call("IdempotencyService/Begin", {
      address: { namespace: "other", operation: "mail", key: "only-there" },
    });
    await user.search("only-there");
    await user.sees("This does not prove that the effect did not run");
    await field(user, "Namespace").getByRole("option", { name: "other" }).waitFor({ state: "attached" });
    await user.choose("Namespace", "other");
    await user.sees("Found 1 record");
    await user.choose("Namespace", namespace);
  });
}

export function queueCases(scene: Scene): void {
  it("goes from a warning to its queue, sees its list follow the tiles, and replays a discarded event", async () => {
    const { user, lab } = scene();
    const queue = { namespace, source: "orders", target: "analytics" };
    const audit = { reason: "by mistake", actor: "kim" };
    const tried = async () =>
      (await lab.call("InboxService/ListDeliveries", queue)).deliveries.find(({ lastError }) => lastError);
    const key = (await eventually(tried))?.key ?? "";
    await lab.call("InboxService/PauseQueue", { ...queue, ...audit });
    await user.open("Health");
    await user.follow("Open the queue to resume it");
    await user.sees("An operator has paused this queue.");
    // A list that takes this long is not reloaded for minutes, unless the counts change.
    await user.page.route("**/ListDeliveries", (route) => setTimeout(() => route.continue().catch(() => {}), 600));
    await user.type("Key or event id", key);
    await user.press("Filter");
    await expect.poll(() => table(user, "Deliveries").getByRole("row").count(), POLL).toBe(2);
    const discard = { ...queue, key, state: "WAITING", toMs: Date.now(), ...audit } as const;
    await expect.poll(() => lab.call("InboxService/Discard", discard), POLL).toMatchObject({ count: 1 });
    await user.sees("No unfinished delivery matches");
    await user.page.unroute("**/ListDeliveries");
    await user.press("Replay…");
    await user.sees("To send a discarded or delivered event, enter any run name", user.dialog);
    await user.type("Run name (optional)", "resend-1");
    await user.sees("1 event will be queued");
    await user.confirm("Replay", "it was wanted");
    await user.close("1 event queued.");
    await user.sees(key, table(user, "Deliveries"));
  });

  it("reads the audit log without raw times or names of calls, also by a pasted name", async () => {
    const { user } = scene();
    await user.open("Audit");
    await user.type("Operator", " kim ");
    await user.press("Filter");
    await expect.poll(() => user.page.url(), POLL).toMatch(/actor=kim$/);
    await user.sees(/accepted until \w+ \d+, \d{4}/, user.row("Discard"));
    await visit(user, "audit", { action: "read_event" });
    await user.sees("Read event", table(user, "Audit log"));
    expect(await table(user, "Audit log").innerText()).not.toMatch(/rpc|GetEvent/);
  });

  it("is not told that the store is serving while the sidecar is down", async () => {
    const { user, lab } = scene();
    await user.open("Health");
    await user.sees("Serving", table(user, "Shards"));
    lab.sidecar.signal("SIGKILL");
    await user.sees("the state of the store is unknown");
    expect(await user.page.getByRole("main").innerText()).not.toMatch(/serving/i);
  });
}
