/** The recipes of docs/workflows.md, after a charge that timed out has been resolved by the manual's commands. */

import { writeFileSync } from "node:fs";
import { Pool } from "pg";
import { expect, it, onTestFinished, vi } from "vitest";
import { openOnceward, SCHEMA } from "../../clients/typescript/src/index.ts";
import { MINUTE } from "../support/commands.ts";
import { DATABASE, startDatabase } from "../support/database.ts";
import { freshFolder } from "../support/sidecar.ts";
import { openWire } from "../support/wire.ts";
import { blockOf, follow, page, run, stepsOf } from "./followed.ts";
import { evaluate, recipeOf } from "./recipes/blocks.ts";
import { expectShown } from "./shown.ts";

const SLOW = { timeout: 3 * MINUTE };
const ORDER = { id: "order-17", card: "card-1", cents: 100, parcels: ["a"] };
const RECONCILE = blockOf(page("docs/reference/exports.md"), "step");
const WARNING = "a workflow cannot continue";

/** Calls the recipe's function once. The provider charges, and times out. */
async function chargeAndTimeOut(recipe: string, name: string, pool?: Pool) {
  const wire = await openWire();
  const folder = freshFolder();
  const onceward = openOnceward({ address: wire.address, timeoutMs: MINUTE });
  onTestFinished(async () => {
    onceward.close();
    folder.remove();
    await wire.stop();
    await wire.close();
  });
  const charge = vi.fn(async ({ reference }: { reference: string }) => {
    writeFileSync(`${folder.path}/export.csv`, `id,status,reference,note\nch_17,succeeded,${reference},\n`);
    throw new Error("timeout");
  });
  const ship = vi.fn(async () => ({ id: "parcel-1" }));
  const scope = { onceward, pool, provider: { charge, find: async () => undefined }, carrier: { ship } };
  const call = (): Promise<void> => evaluate(recipeOf("ask") + recipeOf(recipe), name, scope)(ORDER);
  await expect(call()).rejects.toThrow("timeout");
  await wire.advance(MINUTE);
  await expect(call()).rejects.toMatchObject({ outcome: "unresolved" });
  const shell = (command: string): Promise<string> =>
    run("bash", ["-c", `cd "$FOLDER"\n${command}`], { ONCEWARD_ADDRESS: wire.address, FOLDER: folder.path });
  return { call, charge, ship, shell, listen: wire.address };
}

it("a reconciled workflow ships, and the preview warns of an empty cell", SLOW, async () => {
  const { call, charge, ship, shell } = await chargeAndTimeOut("workflow", "checkOut");
  const preview = await shell(RECONCILE.replace("--result-column id", "--result-column note").replace("--apply", ""));
  expect(preview).toMatch(new RegExp(`1 record gets no result.*${WARNING}.*--result-column`));
  await expect(shell(RECONCILE.replace("--result-column id", ""))).rejects.toThrow("--result-field needs");
  expect(await shell(RECONCILE)).not.toContain(WARNING);
  await call();
  expect([charge.mock.calls.length, ship.mock.calls.length]).toEqual([1, 1]);
});

it("a reconciled inner call saves its row", SLOW, async () => {
  const database = await startDatabase("postgres");
  const pool = new Pool({ host: database.place.path, user: "test", database: DATABASE });
  onTestFinished(() => pool.end().finally(() => database.stop()));
  await pool.query(`${SCHEMA}; CREATE TABLE payments (id TEXT, charge TEXT, cents INT)`);
  const { call, charge, shell } = await chargeAndTimeOut("inner", "pay", pool);
  await shell(RECONCILE.replace("checkout/charge", "charge"));
  await call();
  expect((await pool.query("SELECT * FROM payments")).rows).toEqual([{ id: "order-17", charge: "ch_17", cents: 100 }]);
  expect(charge).toHaveBeenCalledOnce();
});

it("the runbook recovers a workflow whose step was resolved without a result", SLOW, async () => {
  const { call, charge, ship, shell, listen } = await chargeAndTimeOut("workflow", "checkOut");
  const resolve = "onceward resolve order-17 -o checkout/charge --succeeded --result-not-kept --reason paid";
  expect(await shell(resolve)).toContain(WARNING);
  await expect(call()).rejects.toMatchObject({ outcome: "resultGone" });
  const steps = stepsOf(page("docs/reference/records.md"), "stranded");
  expect(steps).toHaveLength(2);
  for await (const { asked, printed, prints } of follow(steps, { listen, web: "" }))
    expectShown(printed, prints, asked);
  await call();
  expect([charge.mock.calls.length, ship.mock.calls.length]).toEqual([1, 1]);
});
