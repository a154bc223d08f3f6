/** An operator does what the console says, and each effect happens once. */
import { afterAll, describe, expect, it } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { application } from "../advice/lab.ts";
import { flaws, launchChromium, openTab, startLab } from "./lab.ts";
import { User } from "./user.ts";

const [browser, lab] = await Promise.all([launchChromium(), startLab({}, { inbox: false })]);
const client = openOnceward({ address: lab.sidecar.ready.listen, timeoutMs: 60_000 });
afterAll(() => {
  client.close();
  return browser.close().finally(lab.stop);
});

const visit = async (path: string) => new User((await openTab(browser, `${lab.url}#/${path}`)).page);

async function allowRetry(user: User): Promise<void> {
  await user.press("Allow retry…");
  await user.confirm("Allow a retry", "not at the target");
  await user.close("The next retry will run the effect.");
}

describe("the console", { timeout: 240_000 }, () => {
  it("leads from an invoice's id to the inner call that needs the decision, and back", async () => {
    const app = application(client, "billing");
    const pay = () => app.once("invoice-paid", "in_1", app.creditAndMail, { repeatable: true });
    await app.outage(pay());
    const user = await visit("?ns=billing");
    await user.search("in_1");
    await user.sees("Found 1 unfinished inner call");
    await user.follow("in_1");
    await user.sees("decide its inner call first");
    await user.sees("ended with an unknown outcome");
    expect(await flaws(user.page)).toEqual([]);
    await user.press("Mark succeeded…");
    await user.sees('Unfinished inner calls: "mail"', user.dialog);
    await user.press("Cancel", user.dialog);
    await user.follow(/^[0-9a-f]{8}/);
    await user.sees("look at its outer record again");
    await allowRetry(user);
    await user.follow("in_1");
    await user.sees("needs no decision");
    await pay();
    expect(app.effects).toEqual(["credit", "mail"]);
  });

  it("warns in both previews of a record that is not held, and reconciles only the held one", async () => {
    const app = application(client, "payments");
    const pay = () => app.once("pay", "order-1", () => app.send("order row"), { repeatable: true });
    await app.outage(
      pay(),
      app.once("pay", "order-2", () => app.send("response")),
    );
    const user = await visit("records?ns=payments&state=UNKNOWN");
    await user.press("Retry all…");
    await user.sees("1 record is not held", user.dialog);
    await user.press("Cancel", user.dialog);
    await user.page.goto(`${lab.url}#/reconcile?ns=payments&operation=pay`);
    await user.chooseFiles({ "export.csv": Buffer.from("id,reference\nch_1,order-1\nch_2,order-2\n") });
    await user.sees("1 record is not held");
    await user.check("Only held records");
    await user.press("Apply to 1 record…");
    await user.confirm("Apply", "the export has it");
    await user.close("Resolved 1 record as succeeded.");
    expect(user.commands.join()).toContain("--only-held");
    await pay();
    expect(app.effects).toEqual(["order row"]);
  });

  it("leads from a blocked stream to its held event", async () => {
    const app = application(client, "shipping");
    const apply = (sequence: bigint) =>
      app.once("ship", `event-${sequence}`, () => app.send(`${sequence}`), {
        stream: "order-1",
        ordering: { mode: "strictNext", sequence },
        waitMs: 0,
      });
    await app.crashIn({ operation: "ship", stream: "order-1", key: "event-1" }, "STRICT_NEXT");
    await expect(apply(2n)).rejects.toMatchObject({ outcome: "gap" });
    const blocked = () => lab.call("SequenceService/ListStreams", { namespace: "shipping" });
    await expect.poll(blocked).toMatchObject({ streams: [{ cause: "GAP" }] });
    const user = await visit("streams?ns=shipping");
    await user.sees("Event 1 has arrived, but is unfinished");
    expect(await flaws(user.page)).toEqual([]);
    await user.press("Skip…");
    await user.sees("Do not skip it", user.dialog);
    await user.press("Cancel", user.dialog);
    await user.follow("Unfinished records");
    await user.follow("event-1");
    await allowRetry(user);
    for (const sequence of [1n, 2n]) await apply(sequence);
    expect(app.effects).toEqual(["1", "2"]);
  });
});
