/** An operator does what the CLI prints, and each effect happens once. */
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import type { OnceAttempt } from "../../clients/typescript/src/index.ts";
import { labels } from "../cli/process.ts";
import { embedded, readySidecar } from "../copy/lab.ts";
import { openLab } from "../service/inbox/lab.ts";
import { application, operatorAt } from "./lab.ts";

const REPEATABLE = { repeatable: true };
const BOTH = ["credit", "mail"];

async function open() {
  const { client, address } = await readySidecar(embedded());
  return { client, app: application(client), ...operatorAt(address) };
}

describe("an inner call that timed out", () => {
  it.each([
    ["repeatable", REPEATABLE, false],
    ["holding", {}, true],
    ["dead-lettered", { ...REPEATABLE, maxAttempts: 1 }, true],
  ])("is decided before its %s outer record", async (_, options, needsDecision) => {
    const { app, find, follow } = await open();
    const pay = () => app.once("paid", "in_1", app.creditAndMail, options);
    await app.outage(pay());
    await app.outage(pay());
    const { paid, mail } = await find("in_1");
    expect(paid).toContain("decide its inner call first");
    expect(paid).not.toContain("onceward resolve");
    expect(mail).toMatch(/^inner call of +paid in_1 /m);
    await follow(mail, "if it did not");
    const again = (await find("in_1")).paid;
    expect(again).toContain("only a retry of this record runs it");
    expect(again?.includes("onceward resolve")).toBe(needsDecision);
    if (needsDecision) {
      expect(again).toMatch(/resolve that call too.*do the rest yourself/s);
      app.send("mail");
      await follow(again, "if it happened");
      await follow((await find("in_1")).mail, "if it happened");
    }
    await pay();
    expect(app.effects).toEqual(BOTH);
  });

  it("is found through two levels after a crash, and the JSON output lists it separately", async () => {
    const { app, find, follow, type } = await open();
    const crashed = Promise.withResolvers<void>();
    const mail = () => (app.isDown ? new Promise(() => crashed.resolve()) : app.send("mail"));
    const notify = (outer: OnceAttempt) =>
      app.inner(outer, "notify", (own) => app.inner(own, "mail", mail), REPEATABLE);
    const pay = () => app.once("paid", "in_1", notify, REPEATABLE);
    pay().catch(() => {});
    await app.outage(crashed.promise);
    expect(JSON.parse((await type("onceward find in_1 --json")).stdout)).toMatchObject({
      records: [{ hold: "NOT_HELD" }],
      innerRecords: [{ parent: { key: "in_1" } }, { hold: "HELD", parent: { operation: "notify" } }],
      innerRecordsIncomplete: false,
    });
    const shown = await find("in_1 --all-namespaces");
    expect(`${shown.paid}${shown.notify}`).not.toContain("onceward resolve");
    await follow(shown.mail, "if it did not");
    await pay();
    expect(app.effects).toEqual(["mail"]);
  });

  it.each(["has succeeded", "is gone"])("is done by hand if the outer record caught its error and %s", async (fate) => {
    const { app, client, find, follow } = await open();
    await app.outage(app.once("paid", "in_1", (attempt) => app.creditAndMail(attempt).catch(() => {})));
    const address = { operation: "paid", key: "in_1" };
    if (fate === "is gone") await client.call("AdminService/Forget", { address, reason: "as if it had expired" });
    const { mail } = await find("in_1");
    expect(mail).toMatch(new RegExp(`outer record ${fate}.*do it yourself`));
    expect(mail).not.toContain("--retry");
    app.send("mail");
    await follow(mail, "if it happened");
    expect((await client.call("AdminService/ListRecords", {})).records).toEqual([]);
    expect(app.effects).toEqual(BOTH);
  });

  it("is still done after a bulk release, although its outer record has succeeded", async () => {
    const { app, find, follow, type } = await open();
    await app.outage(app.once("paid", "in_1", (attempt) => app.creditAndMail(attempt).catch(() => {})));
    const { stdout, stderr } = await type("onceward resolve --all --state unknown --retry --reason outage --yes");
    expect(stdout + stderr).toContain("find each one that stays retryable");
    const { mail } = await find("in_1");
    expect(mail).toContain("do it yourself");
    app.send("mail");
    await follow(mail, "if it happened");
    expect(app.effects).toEqual(BOTH);
  });

  it("is not sent again by reconcile if the export has it under the outer key", async () => {
    const { app, find, follow, save, type } = await open();
    const mail = (invoice: string) => {
      if (app.isDown && invoice === "inv-3") app.effects.push(invoice); // only the response is lost
      app.send(invoice);
    };
    const pay = (invoice: string) =>
      app.once("paid", invoice, (attempt) => app.inner(attempt, "mail", () => mail(invoice)), REPEATABLE);
    await app.outage(pay("inv-3"), pay("inv-4"));
    save("mails.csv", "reference,status\ninv-3,sent\n");
    const reconcile = "onceward reconcile mails.csv -o mail --key-column reference --where status=sent";
    expect((await type(reconcile)).stdout).toContain("add --retry-missing");
    const period = `2020-01-01T00:00Z..${new Date().toISOString()}`;
    const apply = `${reconcile} --retry-missing ${period} --margin 0s --apply --reason outage`;
    expect((await type(apply)).stderr).toContain("add --trust-key-column");
    const { code, stdout, stderr } = await type(`${apply} --trust-key-column --json`);
    await app.outage(pay("inv-3"), pay("inv-4"));
    expect(app.effects).toEqual(["inv-3", "inv-4"]);

    expect([code, stderr]).toEqual([1, expect.stringContaining("warning: Inner calls")]);
    expect(JSON.parse(stdout)).toMatchObject({
      undecided: [{ note: expect.stringContaining("row 2 has the key of its outer record, inv-3") }],
      warnings: expect.arrayContaining([expect.stringContaining("Inner calls")]),
      retryWarnings: [expect.stringContaining("only when its outer record is retried")],
    });
    expect((await type("onceward list -o mail --csv")).stdout).toMatch(/,parent_key,outcome,held\s+.*,inv-3,/);
    await follow((await find("inv-3")).mail, "if it happened");
    await pay("inv-3");
    expect(app.effects).toEqual(["inv-3", "inv-4"]);
  });

  it("is not left to the retry of an overtaken outer event", async () => {
    const { app, find, follow, client } = await open();
    const parent = { operation: "sync", stream: "s", key: "e1" };
    const ordering = { mode: "MONOTONIC", sequence: 1 } as const;
    await client.call("IdempotencyService/Begin", {
      address: parent,
      ordering,
      leaseMs: 100,
      lapsePolicy: "TAKE_OVER",
    });
    const address = { operation: "mail", key: "m1" };
    await app.outage(client.call("IdempotencyService/Begin", { address, parent, lapsePolicy: "HOLD" }));
    const newer = { stream: "s", ordering: { mode: "monotonic", sequence: 2n } } as const;
    await expect.poll(() => app.once("sync", "e2", () => "applied", newer)).toBe("applied");
    await follow((await find("e1")).mail, "if it did not");
    expect((await find("e1")).sync).toMatch(/^next +Check its stream first.*a new event would repeat it/m);
  });

  it("is reported by an erasure of its outer record until it is resolved", async () => {
    const { app, find, follow, type } = await open();
    await app.outage(app.once("paid", "in_1", (attempt) => app.creditAndMail(attempt).catch(() => {})));
    const erase = () => type("onceward erase in_1 -o paid --reason request");
    expect(await erase()).toMatchObject({ code: 0, stderr: expect.stringContaining("calls still store this key") });
    await follow((await find("in_1")).mail, "if it must not");
    expect(await erase()).toMatchObject({ code: 0, stderr: "" });
  });

  it("is named by a resolve that strands it, which still succeeds", async () => {
    const { app, find, type } = await open();
    await app.outage(app.once("paid", "in_1", app.creditAndMail));
    const resolved = await type("onceward resolve in_1 -o paid --failed --reason cancelled");
    expect(resolved).toMatchObject({ code: 0, stderr: expect.stringContaining('Unfinished inner calls: "mail"') });
    expect((await find("in_1")).mail).toContain("Do not run it yourself");
  });
});

describe("the advice for one record", () => {
  it("has the rest of a partial effect done by hand", async () => {
    const { app, find, follow } = await open();
    const pay = () => app.once("paid", "in_1", () => app.effects.push("credit") && app.send("mail"));
    await app.outage(pay());
    const { paid } = await find("in_1");
    expect(paid).toContain("If only part of it happened, do the rest yourself and resolve it as succeeded");
    app.send("mail");
    await follow(paid, "if it happened");
    await pay();
    expect(app.effects).toEqual(BOTH);
  });

  it("has the stream of an overtaken event checked, and a new event sent", async () => {
    const { app, find, type } = await open();
    const apply = (sequence: bigint, name: string) =>
      app.once("sync", `e${sequence}`, () => app.send(name), {
        stream: "s",
        ordering: { mode: "monotonic", sequence },
      });
    await app.crashIn({ operation: "sync", stream: "s", key: "e1" }, "MONOTONIC");
    await apply(2n, "name");
    expect((await find("e1")).sync).toMatch(/Check its stream first, with onceward sequence get.*as a new event/);
    expect(labels((await type("onceward sequence get s")).stdout).last).toBe("2");
    await apply(3n, "address");
    expect(app.effects).toEqual(["name", "address"]);
  });

  it("has a consumer's dead letter sent back after the release", async () => {
    const { app, client, find, follow } = await open();
    const deliver = () => client.handle("mail", "m1", () => app.send("mail"));
    await app.outage(deliver());
    expect(await deliver()).toMatchObject({ action: "dead" });
    const { mail } = await find("m1");
    expect(mail).toMatch(/Allowing a retry runs nothing.*send its dead-lettered message back/);
    await follow(mail, "if it did not");
    expect(await deliver()).toMatchObject({ action: "ack" });
    expect(app.effects).toEqual(["mail"]);
  });

  it("has a dead inbox delivery redriven after its handler's records are decided", async () => {
    const lab = await openLab({ target: { max_attempts: 1 } });
    const app = application(lab.client(), lab.namespace);
    const { find, follow, type } = operatorAt(lab.sidecar().listen);
    lab.respond = () =>
      app.once("paid", "e1", app.creditAndMail, REPEATABLE).then(
        () => 200,
        () => 500,
      );
    await lab.enqueue("e1");
    await lab.settle({ dead: 1 });
    await app.outage();
    const shown = await find(`e1 -n ${lab.namespace}`);
    expect(Object.values(shown).join()).toMatch(/Decide the handler's own records first.*onceward inbox redrive/);
    await follow(shown.mail, "if it did not");
    await type(`onceward inbox redrive orders -n ${lab.namespace} --reason decided`);
    await lab.settle();
    expect(app.effects).toEqual(BOTH);
  });
});

describe("a record that is not held", () => {
  it("is left out of a bulk release, and its dead letter is checked by the order", async () => {
    const { app, find, follow, type } = await open();
    // The provider charges, but its response is lost. It has forgotten the key when the retry arrives.
    const effect = () => app.effects.push("charge") && app.send("response");
    const charge = () => app.once("charge", "order-1", effect, { ...REPEATABLE, retryWindowMs: 1 });
    const mail = () => app.once("mail", "m1", () => app.send("mail"));
    await app.outage(charge(), mail());
    await sleep(2);
    expect((await find("order-1")).charge).toMatch(/needs no decision.*if it did not/s);
    const release = "onceward resolve --all --state unknown --retry --reason unsent";
    const preview = await type(`${release} --dry-run`);
    expect(preview.stdout + preview.stderr).toMatch(/1 record is not held.*--group-id of a held group/);
    const [, group] = /^(\w+) +1 unknown \(held\)/m.exec((await type("onceward list --group")).stdout) ?? [];
    const released = await type(`${release} --group-id ${group} --yes`);
    expect(released.stdout + released.stderr).not.toContain("not held");
    await app.outage(charge(), mail());
    const dead = (await find("order-1")).charge;
    expect(dead).toMatch(/DEAD_LETTERED.*search for the order too/s);
    await follow(dead, "if it happened");
    await charge();
    expect(app.effects).toEqual(["charge", "mail"]);
  });

  it("is left to its retry by reconcile --only-held", async () => {
    const { app, save, type } = await open();
    const chargeAndSave = async (attempt: OnceAttempt) => {
      await app.inner(attempt, "charge", () => app.effects.push("charge 1"));
      app.send("order row");
    };
    const pay = () => app.once("pay", "order-1", chargeAndSave, REPEATABLE);
    const held = () => app.once("pay", "order-2", () => app.effects.push("charge 2") && app.send("response"));
    await app.outage(pay(), held());
    save("export.csv", "id,reference\nch_1,order-1\nch_2,order-2\n");
    const reconcile = "onceward reconcile export.csv -o pay --key-column reference --result-column id";
    expect((await type(reconcile)).stdout).toMatch(/resolve 2 records.*1 record is not held.*add --only-held/s);
    expect((await type(`${reconcile} --only-held --apply --reason export`)).stdout).toContain("Resolved 1 record");
    await pay();
    expect(await held()).toBe("ch_2");
    expect(app.effects.sort()).toEqual(["charge 1", "charge 2", "order row"]);
  });
});

it("has a held event resolved instead of skipped", async () => {
  const { app, find, follow, type } = await open();
  const apply = (stream: string, sequence: bigint) =>
    app.once("ship", `${stream}${sequence}`, () => app.send(`${stream}${sequence}`), {
      stream,
      ordering: { mode: "strictNext", sequence },
      waitMs: 0,
    });
  await app.crashIn({ operation: "ship", stream: "held", key: "held1" }, "STRICT_NEXT");
  await app.outage(apply("held", 2n), apply("missing", 2n));
  const list = () => type("onceward sequence list");
  await expect.poll(async () => (await list()).stdout.match(/ GAP /g)).toHaveLength(2);
  expect((await list()).stderr).toMatch(/^.*held: Event 1 has arrived, but is unfinished. Do not skip it.*\n$/);
  await follow((await find("held1")).ship, "if it did not");
  for (const sequence of [1n, 2n]) await apply("held", sequence);
  expect(app.effects).toEqual(["held1", "held2"]);
});
