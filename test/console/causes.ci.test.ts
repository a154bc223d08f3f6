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
  await user.sees("2 records will be released for a retry");
  await user.confirm("Allow retries", "it throws before the charge");
  await user.close("2 records released for a retry.");
  const { records } = await lab.call("AdminService/ListRecords", { namespace: "payments", states: ["UNKNOWN"] });
  expect(records.map(({ address }) => address?.key)).toEqual(["o3"]);

  await user.page.goto(`${lab.url}#/record?ns=repeatable&key=o5`);
  await user.sees("The effect ran out of attempts or time, and may have happened.");
  await user.sees(/^Age$/);
  await user.press("Mark failed…");
  await user.sees("This effect may already have happened.", user.dialog);
});
