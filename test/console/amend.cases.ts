import { expect, it } from "vitest";
import { awkward, finish, flaws } from "./lab.ts";
import type { Office } from "./office.ts";
import type { User } from "./user.ts";

const POLL = { timeout: 60_000 };
const PAID = { body: '{"id":"tr_1"}', contentType: "application/json" };

export function amendCases({ lab, signIn, run }: Office): void {
  async function open(key: string, completion: Parameters<typeof finish>[2] = { result: PAID }, ns = "payments") {
    const address = { namespace: ns, operation: "amended", key };
    await finish(lab().call, [address], completion);
    const user = await signIn("operator", "record", { ns, operation: "amended", key });
    const retry = () => lab().call("IdempotencyService/Begin", { address });
    return { address, user, retry };
  }

  async function ask(user: User, state: string, result: string): Promise<void> {
    await user.press("Amend…");
    await user.choose("New state", state);
    await user.choose("Result", result);
  }

  it("an operator replaces a result, and the timeline, the audit log and the journal show it", async () => {
    const { user, retry } = await open(awkward("amended", 512), { kind: "FAILED", error: "rejected" });
    await ask(user, "Succeeded", "Store a new result");
    await user.type("New result", "{id: 2}");
    await user.sees("The result is not valid JSON", user.dialog);
    await user.type("New result", '{"id":"tr_2"}');
    expect(await flaws(user.page)).toEqual([]);
    await user.confirm("Amend", "the bank paid it after all");
    await user.close("The record is amended. Retries now learn that it succeeded.");
    await expect
      .poll(() => user.page.locator(".step-head strong").allInnerTexts(), POLL)
      .toEqual(["Attempt 1 failed permanently", "Amend from failed to succeeded"]);
    // With an operator's token, this read would be in the timeline too.
    expect(await retry()).toMatchObject({
      outcome: "REPLAY",
      record: { state: "SUCCEEDED", result: { body: '{"id":"tr_2"}', contentType: "application/json" } },
    });
    await user.open("Audit");
    await user.choose("Action", "Amend");
    await user.sees("Amend from failed to succeeded", user.row("the bank paid it after all"));
    await user.follow("<img src=x", user.row("the bank paid it after all"));
    await user.sees("A result is stored.");
    const observer = await signIn("observer", "finished", { operation: "amended" });
    expect(await observer.row("<img src=x").innerText()).toMatch(/Succeeded.*Amended/s);
    await observer.follow("<img src=x");
    await observer.sees("Attempt 1 finished, and its outcome was amended later");
    expect(await observer.page.locator("[aria-haspopup]").count()).toBe(0);
  });

  it("a new state needs a choice about the result, so that no retry gets the old one", async () => {
    const { user, retry } = await open("returned");
    await user.press("Amend…");
    await user.choose("New state", "Failed");
    await user.confirm("Amend", "returned");
    expect(await user.dialog.locator("select:invalid").getAttribute("name")).toBe("change");
    await user.choose("Result", "Store a new result");
    await user.sees("The stored result is deleted permanently", user.dialog);
    await user.confirm("Amend", "returned");
    expect(await user.dialog.locator("textarea:invalid").count()).toBe(1);
    await user.choose("Result", "Remove the stored result");
    await user.confirm("Amend", "returned");
    await user.close("Retries now learn that it failed.");
    const { record } = await retry();
    expect([record?.state, record?.result?.body ?? ""]).toEqual(["FAILED", ""]);
  });

  it("a removed result is no longer shown or offered", async () => {
    const { user, retry } = await open("removed");
    await user.press("Show result…");
    await user.confirm("Show result", "checking");
    await user.sees("tr_1");
    await ask(user, "Succeeded", "Remove the stored result");
    await user.confirm("Amend", "it was another seller's");
    await user.close("The record is amended.");
    await user.sees("The body is not stored");
    expect(await user.page.getByRole("main").innerText()).not.toMatch(/tr_1|Show/);
    expect((await retry()).record).toMatchObject({ state: "SUCCEEDED", resultOmitted: true });
    await user.press("Amend…");
    expect(await user.dialog.innerText()).not.toContain("Remove the stored result");
  });

  it("the reference of a result without a body can be read, until it is erased", async () => {
    const result = { bodySize: 9_000_000, contentType: "text/csv", reference: "s3://receipts/2" };
    const { user } = await open("large", { result });
    await user.press("Show what is left…");
    await user.confirm("Show result", "checking");
    await user.sees("s3://receipts/2");
    await user.press("Erase…");
    await user.confirm("Erase", "a seller asked");
    await user.close("The data is erased.");
    await expect.poll(() => user.page.getByRole("main").innerText(), POLL).not.toMatch(/s3:|Show|be left/);
  });

  it("the equivalent command amends too, after which the open dialog is fenced", async () => {
    const { user, retry } = await open("--raced");
    await ask(user, "Failed", "Store a new result");
    await user.type("New result", '"it\'s $HOME"');
    await user.sees("$HOME", user.dialog.locator(".command"));
    expect(await run((await user.dialog.locator(".command code").textContent()) ?? "")).toMatchObject({ code: 0 });
    await user.choose("Result", "Remove the stored result");
    await user.confirm("Amend", "returned");
    await user.close("Nothing was changed. The record has changed since you opened this dialog.");
    expect((await retry()).record).toMatchObject({ state: "FAILED", result: { body: '"it\'s $HOME"' } });
  });

  it("a compact tombstone says why it cannot be amended", async () => {
    const { user, retry } = await open("reduced", { result: PAID, retentionMs: 1000 }, "compact");
    await user.sees("The body is not stored");
    await ask(user, "Failed", "Store no result");
    await user.confirm("Amend", "returned");
    await user.close("Nothing was changed. The record is a compact tombstone");
    expect((await retry()).record?.state).toBe("SUCCEEDED");
  });

  it("a record of a stream says why it cannot be amended", async () => {
    const address = { namespace: "payments", operation: "ordered", stream: "seller-1", key: "event-1" };
    const { attempt } = await lab().call("IdempotencyService/Begin", {
      address,
      ordering: { mode: "STRICT_NEXT", sequence: 1 },
    });
    await lab().call("IdempotencyService/Complete", {
      address,
      fencingToken: attempt?.fencingToken,
      kind: "SUCCEEDED",
    });
    const user = await signIn("operator", "finished", { operation: "ordered" });
    await user.sees("seller-1", user.row("event-1"));
    await user.follow("event-1");
    await user.press("Amend…");
    await user.sees("A record of a stream cannot be amended", user.dialog);
    expect(await user.dialog.getByRole("button", { name: "Amend" }).isDisabled()).toBe(true);
  });
}
