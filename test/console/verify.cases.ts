import { writeFileSync } from "node:fs";
import { join } from "node:path";
import Papa from "papaparse";
import { expect, it, onTestFinished } from "vitest";
import { DIFFERENCES } from "../../src/reconcile/verify.ts";
import { freshFolder } from "../support/sidecar.ts";
import { awkward, finish, flaws, stageStatement } from "./lab.ts";
import { hold } from "./misleading.cases.ts";
import type { Office } from "./office.ts";
import type { User } from "./user.ts";

const namespace = "payments";

/** Ends the period after everything that has finished so far. */
async function usePeriod(user: User, from: string, margin = "0"): Promise<string> {
  const to = new Date().toISOString();
  await user.type("Export starts", from);
  await user.type("Export is complete until", to);
  await user.type("Margin in minutes", margin);
  await user.press("Use this period");
  return `${from}..${to}`;
}

async function exported(user: User) {
  const { name, text } = await user.download("Export report");
  return { name, rows: Papa.parse<Record<string, string>>(text, { header: true, skipEmptyLines: true }).data };
}

export function verifyCases({ lab, signIn, run }: Office): void {
  const at = (operation: string) => (key: string) => ({ namespace, operation, key });

  it("an observer finds each kind of difference, the same as the CLI, and follows one to its record", async () => {
    const from = new Date().toISOString();
    const csv = await stageStatement(lab().call, "transfer", awkward);
    const user = await signIn("observer", "verify", { operation: "transfer" });
    await user.chooseFiles({ "bank.csv": Buffer.from(csv) });
    await user.sees("Enter the period above");
    const period = await usePeriod(user, from);
    await user.choose("Meaning of Status Returned", "Did not happen");
    await user.sees(DIFFERENCES.ROW_FAILED.title);
    await user.sees("Not verified: 8 differences. 2 records match. Amounts are not compared.");
    const keys = {
      REPEATED: ["doubled", "rerun"],
      NO_ROW: ["missing"],
      NO_RECORD: ["=foreign"],
      ROW_FAILED: ["returned"],
      RECORD_FAILED: ["rejected"],
      UNFINISHED: ["running"],
      UNDECIDED: ["pending"],
    } satisfies Record<keyof typeof DIFFERENCES, string[]>;
    for (const [kind, { title }] of Object.entries(DIFFERENCES)) {
      const table = user.page.getByRole("table", { name: title });
      const shown = (await table.locator("td.main").allInnerTexts()).map((key) => key.split(" ")[0]);
      expect(shown.toSorted(), kind).toEqual(Object(keys)[kind]);
      expect(await table.getByRole("link").count(), kind).toBe(kind === "NO_RECORD" ? 0 : shown.length);
    }
    expect(await user.page.getByRole("main").innerText()).not.toMatch(/\u202e|--\w/);
    expect(await user.page.locator('main img, a:not([href^="#/"])').count()).toBe(0);
    await user.page.setViewportSize({ width: 390, height: 800 });
    expect(await flaws(user.page)).toEqual([]);

    const folder = freshFolder();
    onTestFinished(folder.remove);
    writeFileSync(join(folder.path, "bank.csv"), csv);
    const { stdout } = await run(
      `onceward reconcile ${folder.path}/bank.csv -n payments -o transfer --key-column Reference --verify ${period} ` +
        "--margin 0s --where Status=Paid --failed-where Status=Returned --json",
    );
    const differences: { kind: string; key: string; rows: string[] }[] = JSON.parse(stdout).differences;
    expect(await exported(user)).toMatchObject({
      name: "verification.csv",
      rows: [
        { kind: "SUMMARY", note: expect.stringMatching(/^Not verified: 8 differences.*Amounts are not compared/) },
        ...differences.map(({ kind, key, rows }) => ({ kind, key: key.replace(/^=/, "'="), rows: rows.join(", ") })),
      ],
    });
    await user.follow(/^missing/);
    await user.sees("Attempt 1 succeeded");
  });

  it("a fee with its payout's key is skipped, and a credit that names a payout is not", async () => {
    const from = new Date().toISOString();
    await finish(lab().call, ["seller-1", "seller-2"].map(at("kinds")));
    const user = await signIn("observer", "verify", { operation: "kinds" });
    await usePeriod(user, from);
    const csv =
      "Reference,Type,Memo\nseller-1,Payment,\nseller-2,Payment,\nseller-1,Fee,\nRTN1,Credit,RETURN SELLER-2\n";
    await user.chooseFiles({ "bank.csv": Buffer.from(csv) });
    await user.choose("Meaning of Type Payment", "Happened");
    await user.choose("Meaning of Type Fee", "Never a payment or return");
    await user.choose("Meaning of Type Credit", "Another kind");
    await user.sees("Not verified: 1 difference. 1 record matches.");
    await user.sees("it may be a return", user.row("seller-2"));
    expect(await user.page.getByRole("main").innerText()).not.toMatch(/--\w/);
  });

  it("an operator amends a returned transfer, and the statement then passes", async () => {
    const from = new Date().toISOString();
    await finish(lab().call, ["seller-1", "seller-2"].map(at("fixed")));
    const user = await signIn("operator", "verify", { operation: "fixed" });
    await usePeriod(user, from);
    const csv = "Reference,Type,Status\nseller-1,Payment,Paid\nseller-2,Payment,Returned\n";
    await user.chooseFiles({ "bank.csv": Buffer.from(csv) });
    await user.sees("This cannot be verified yet");
    expect(await user.page.getByRole("button", { name: "Export report" }).count()).toBe(0);
    await user.choose("Meaning of Type Payment", "Happened");
    await user.sees("Not verified: 1 difference.");
    await user.choose("Meaning of Status Returned", "Did not happen");
    await user.follow("seller-2", user.page.getByRole("table", { name: DIFFERENCES.ROW_FAILED.title }));
    await user.press("Amend…");
    await user.choose("New state", "Failed");
    await user.choose("Result", "Remove the stored result");
    await user.confirm("Amend", "returned");
    await user.close("The record is amended.");
    await user.page.goBack();
    await user.sees("No differences. 2 records match. Amounts are not compared.");
    await user.page.route("**/ListOutcomes", (route) => route.abort());
    await user.press("Verify again");
    await user.sees("check that onceward is still running there");
    expect(await user.page.getByText("No differences.").count()).toBe(0);
  });

  it("a success at the edge of the period is unchecked, and every missing one can be shown", async () => {
    const from = new Date().toISOString();
    const keys = Array.from({ length: 26 }, (_, n) => `edge-${n}`);
    await finish(lab().call, keys.map(at("edge")));
    const user = await signIn("observer", "verify", { operation: "edge" });
    await user.chooseFiles({ "bank.csv": Buffer.from("Reference,Status\nedge-0,Paid\n") });
    await usePeriod(user, from);
    await user.sees("The first 20 of 25 are shown.");
    await user.press("Show more");
    const missing = user.page.getByRole("table", { name: DIFFERENCES.NO_ROW.title });
    await expect.poll(() => missing.getByRole("link").count()).toBe(25);
    // This period starts before the journal does.
    await usePeriod(user, "2020-01-01 00:00 UTC", "60");
    await user.sees("Not verified: the journal is incomplete. 1 record matches. Not checked: 25.");
    await user.sees("Succeeded at the edge of the period, and not in the file: 25");
    await user.sees("The journal may lack outcomes until");
    const { name, rows } = await exported(user);
    expect(name).toBe("verification-incomplete.csv");
    expect(rows.map(({ kind }) => kind)).toEqual(["SUMMARY", "HOLE", ...Array(25).fill("UNCHECKED")]);
  });

  it("a success in the journal proves Reconcile's key column, and a wrong column cannot be confirmed", async () => {
    const from = new Date().toISOString();
    await finish(lab().call, [at("proven")("seller-paid")]);
    await hold(lab(), "proven", ["seller-unknown"]);
    const user = await signIn("operator", "reconcile", { operation: "proven" });
    const confirmation = user.page.getByText("Every row about one of these records");
    await user.chooseFiles({ "bank.csv": Buffer.from("Transfer,Reference,Status\ntr_100,seller-paid,Paid\n") });
    await user.choose("Key column", "Transfer");
    await usePeriod(user, from);
    await user.sees("No row names the record that succeeded in the period");
    expect(await confirmation.count()).toBe(0);
    await user.choose("Key column", "Reference");
    await user.sees("Will be allowed to retry", user.row("seller-unknown"));
    await user.sees("Apply to 1 record…");
    expect(await confirmation.count()).toBe(0);
  });

  it("a statement is not verified without a journal", async () => {
    await finish(lab().call, [{ namespace: "plain", operation: "payout", key: "seller-1" }]);
    const user = await signIn("observer", "verify", { ns: "plain", operation: "payout" });
    await usePeriod(user, "2020-01-01 00:00 UTC");
    await user.chooseFiles({ "bank.csv": Buffer.from("Reference,Status\nseller-1,Paid\n") });
    await user.sees("This namespace has no journal: start one");
    await user.choose("Key column", "Reference");
    await user.sees("Not verified: the journal is incomplete.");
    await user.sees("This namespace has no journal: start one");
  });
}
