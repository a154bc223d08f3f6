import { expect, it, onTestFinished } from "vitest";
import { causeName } from "../../src/domain/cause.ts";
import { launchChromium, openTab, startLab } from "./lab.ts";
import { User } from "./user.ts";

it("leads to the held records by cause, and leaves out those that a retry may run", { timeout: 240_000 }, async () => {
  const [browser, lab] = await Promise.all([launchChromium(), startLab({}, { inbox: false })]);
  onTestFinished(() => browser.close().finally(lab.stop));
  const lapse = async (namespace: string, key: string, failure: string) => {
    const address = { namespace, key };
    const lapsePolicy = namespace === "payments" ? "HOLD" : "TAKE_OVER";
    const fencingToken = (await lab.call("IdempotencyService/Begin", { address, lapsePolicy })).attempt?.fencingToken;
    const name = causeName("POST", `/orders/${key}`, failure);
    await lab.call("IdempotencyService/Checkpoint", { address, fencingToken, name });
    await lab.call("IdempotencyService/Renew", { address, fencingToken, endLease: true });
  };
  for (const key of ["o1", "o2"]) await lapse("payments", key, "TypeError");
  await lapse("payments", "o3", "TimeoutError");
  await lapse("repeatable", "o4", "TypeError");
  await lapse("repeatable", "o5", "TypeError");
  await lab.call("IdempotencyService/Begin", { address: { namespace: "repeatable", key: "o5" }, maxAttempts: 1 });
  const user = new User((await openTab(browser, `${lab.url}#/?ns=payments`)).page);

  await user.sees("1 record is dead-lettered");
  await user.sees("3 effects have an unknown outcome");
  expect(await user.page.getByText(/an unknown outcome/).count()).toBe(1);
  await user.follow(/3 effects have an unknown outcome/);
  await user.sees("Held", user.row("POST /orders/*: TimeoutError"));
  await user.follow("POST /orders/*: TypeError");
  await user.sees("POST /orders/o2: TypeError");
  await user.press("Retry all…");
  await user.sees("2 records will be allowed to retry");
  await user.confirm("Allow retries", "it throws before the charge");
  await user.close("2 records allowed to retry.");
  const { records } = await lab.call("AdminService/ListRecords", { namespace: "payments", states: ["UNKNOWN"] });
  expect(records.map(({ address }) => address?.key)).toEqual(["o3"]);

  await user.page.goto(`${lab.url}#/record?ns=repeatable&key=o5`);
  await user.sees("The effect ran out of attempts or time, and may have happened.");
  await user.sees(/^Age$/);
  await user.press("Mark failed…");
  await user.sees("This effect may already have happened.", user.dialog);
});

it("labels and skips a record with an earlier unknown outcome, and stores a result field", {
  timeout: 240_000,
}, async () => {
  const [browser, lab] = await Promise.all([launchChromium(), startLab({}, { inbox: false })]);
  onTestFinished(() => browser.close().finally(lab.stop));
  const at = (key: string) => ({ address: { namespace: "payments", operation: "charge", key } });
  const start = async (key: string) => ({
    ...at(key),
    fencingToken: (await lab.call("IdempotencyService/Begin", { ...at(key), lapsePolicy: "TAKE_OVER" })).attempt
      ?.fencingToken,
  });
  for (const key of ["order-1", "order-3"])
    await lab.call("IdempotencyService/Renew", { ...(await start(key)), endLease: true });
  for (const key of ["order-1", "order-2"]) {
    await lab.call("IdempotencyService/Complete", { ...(await start(key)), kind: "RETRYABLE", error: "refused" });
  }
  const user = new User((await openTab(browser, `${lab.url}#/causes?ns=payments`)).page);
  await user.sees("May have happened", user.row("order-1"));
  expect(await user.page.getByText("May have happened").count()).toBe(1);
  await user.page.goto(`${lab.url}#/records?ns=payments&error=refused`);
  await user.press("Retry all…");
  await user.sees("1 record is skipped");
  await user.confirm("Allow retries", "it precedes the charge");
  await user.close("1 record allowed to retry.");
  expect((await lab.call("IdempotencyService/Get", at("order-1"))).record?.maybeExecuted).toBe(true);

  await user.page.goto(`${lab.url}#/reconcile?ns=payments&operation=charge`);
  const buffer = Buffer.from("id,reference\nch_3,order-3\n");
  await user.page.getByLabel("CSV file").setInputFiles({ name: "export.csv", mimeType: "text/csv", buffer });
  await user.sees("1 record gets no result");
  await user.page.getByText("More options", { exact: true }).click();
  await user.page.getByLabel("Result field").fill("id");
  await user.page.getByLabel("Result column").selectOption("id");
  await user.sees("ch_3", user.row("order-3"));
  await user.press("Apply to 1 record…");
  await user.confirm("Apply", "the export has it");
  await user.close("Resolved 1 record as succeeded.");
  expect((await lab.call("IdempotencyService/Get", at("order-3"))).record?.result?.body).toBe('{"id":"ch_3"}');
});
