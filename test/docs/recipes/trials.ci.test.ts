import type { ChildProcess } from "node:child_process";
import pg from "pg";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { PYTHON_MS_MAX } from "../../clients/python/python.ts";
import { DAY } from "../../support/commands.ts";
import { DATABASE, type RunningDatabase, startDatabase } from "../../support/database.ts";
import { RECIPES } from "./all.ts";
import { kafka, rabbitmq } from "./consumers.ts";
import { ask, calling, hold, provider, workflow } from "./once.ts";
import { state } from "./ordering.ts";
import { tutorial } from "./programs.ts";
import { restFramework, startPython } from "./python.ts";
import { applies, type Database, type Recipe, TRIALS, type Trial } from "./recipe.ts";
import { addingMembers, fence } from "./statements.ts";
import { Trials } from "./trials.ts";

const DAY_8 = 8 * DAY;
const WRONG_ROWS = /^the rows /;

let server: RunningDatabase;
let database: Database;
let python: ChildProcess | undefined;
const warnings: string[] = [];
beforeAll(async () => {
  server = await startDatabase("postgres");
  const folder = server.place.path;
  database = { folder, pool: new pg.Pool({ host: folder, user: "test", database: DATABASE }) };
  // No trial crashes PostgreSQL.
  await database.pool.query("ALTER SYSTEM SET fsync = off");
  await database.pool.query("SELECT pg_reload_conf()");
  process.on("warning", ({ name, message }) => name === "ExperimentalWarning" || warnings.push(`${name}: ${message}`));
  python = await startPython(database);
}, PYTHON_MS_MAX);
afterAll(async () => {
  python?.kill();
  await database.pool.end();
  await server.stop();
});

describe.each(RECIPES)("the recipe $name", (recipe) => {
  let trials: Trials;
  beforeAll(async () => {
    trials = await Trials.open(recipe, database);
  });
  afterEach(() => expect(warnings.splice(0)).toEqual([]));

  for (const [trial, title] of Object.entries(TRIALS) as [Trial, string][]) {
    if (applies(trial, recipe)) it(`survives ${title}`, () => trials[trial]());
  }
});

/** The recipe with one piece of its code replaced. */
function changed(recipe: Recipe, piece: string | RegExp, replacement: string): Recipe {
  const code = recipe.code.replace(piece, () => replacement);
  expect(code).not.toBe(recipe.code);
  return { ...recipe, code };
}

const tokenAfterRead: Recipe = {
  ...fence,
  open: addingMembers((_, { pool }) => async (token, statement) => {
    const fenced = `${statement}, last_token = ${token} WHERE last_token <= ${token}`;
    const { rows, rowCount } = await pool.query(statement.startsWith("UPDATE") ? fenced : statement);
    if (rowCount === 0) throw new Error("a later holder has written");
    return rows;
  }),
};

/** The provider's recipe with a second call, which has this part. */
function withSecondCall(part: string): Recipe {
  const options = `{ idempotencyKey: attempt.downstreamKeyOf("${part}") }`;
  const fee = `stripe.refunds.create({ charge, amount: cents }, ${options})`;
  const recipe = changed(provider, "try {", `try { await ${fee};`);
  return { ...recipe, rows: [["refund 100", "refund 100"], []] };
}

it("pays both calls of one effect only if each has its own part", async () => {
  await (await Trials.open(withSecondCall("fee"), database)).kill();
  await expect(Trials.open(withSecondCall("refund"), database)).rejects.toThrow(WRONG_ROWS);
});

it.each([
  ["Kafka group", kafka(), kafka({ GROUP: "audit" })],
  ["RabbitMQ vhost", rabbitmq(), rabbitmq({ AMQP_URL: "amqp://127.0.0.1/audit" })],
])("a second %s gets its own keys", async (_, first, second) => {
  const both: Recipe = {
    ...first,
    async open(...args) {
      const [one, other] = [await first.open(...args), await second.open(...args)];
      return (intent) => one(intent).then(() => other(intent));
    },
    rows: [Array(2).fill("order-17"), Array(4).fill("order-17")],
  };
  await (await Trials.open(both, database)).second();
});

const IN_TX = "const payment = await";

it("the tutorial's route finishes its order after the provider's recipe has failed in it", async () => {
  const refund = 'await refund({ id: attemptOf(request).downstreamKeyOf("refund"), charge: reference, cents });';
  const { code } = changed(tutorial, IN_TX, `${refund} ${IN_TX}`);
  const recipe: Recipe = { ...provider, ...tutorial, code: provider.code + code, rows: [["100", "refund 100"], []] };
  await (await Trials.open(recipe, database)).outage();
});

it("the recipe for holding loses no mail if it returns the response of fetch", async () => {
  const open = calling("sendReceipt", (host, world) => ({
    mailer: {
      async send({ to, reference }: { to: string; reference: string }) {
        await host.step("mail");
        const body = new URLSearchParams({ description: `mail ${to}`, "metadata[reference]": reference });
        return fetch((await world.provider()).url, { method: "POST", body });
      },
    },
  }));
  await (await Trials.open({ ...changed(hold, "{ id: mail.id }", "mail"), open }, database)).outage();
});

const CHECK = `const short = await pool.query("SELECT FROM account WHERE balance < $1", [cents]);
  if (short.rowCount) return response.sendStatus(400);`;
const VALIDATE = "self.get_serializer(data=request.data).is_valid(raise_exception=True)";

it.each([
  ["Express", () => changed(tutorial, IN_TX, `${CHECK} ${IN_TX}`)],
  ["REST framework", () => changed(restFramework, "def save", `${VALIDATE}\n        def save`)],
])("the trials find a check before the transaction in %s", async (_, recipe) => {
  await expect((await Trials.open(recipe(), database)).exact()).rejects.toThrow("the retry of a committed payment");
});

it("the refund of a disputed charge fails permanently", async () => {
  const declined = { id: "refund-0", charge: "disputed", cents: 100 };
  await (await Trials.open({ ...provider, declined }, database)).second();
});

const UPDATE = "`UPDATE orders SET status = $2, version = $3 WHERE id = $1 AND version < $3`";

it.each<[string, Trial, () => Recipe]>([
  ["a fence that is not written before the read", "pause", () => tokenAfterRead],
  ["a conditional UPDATE instead of the upsert", "empty", () => changed(state, /`INSERT[^`]*`/, UPDATE)],
  [
    "a key that names the charge",
    "second",
    () => ({ ...changed(provider, /id, send, options/, "charge, send"), hasNoFingerprint: true }),
  ],
  [
    "a provider's key with a window of 0",
    "late",
    () => changed(provider, "retentionMs", "retryWindowMs: 0, retentionMs"),
  ],
  ["Fatal for every error of the SDK", "outage", () => changed(provider, "isDecided ?", "true ?")],
  [
    "a workflow with a short retention",
    "late",
    () => changed(workflow, "parcels } }", "parcels }, retentionMs: DAY }"),
  ],
  [
    "a repeatable call without a provider's key",
    "kill",
    () => changed(ask, "ask, retentionMs", "repeatable: true, retentionMs"),
  ],
  ['"did not happen" after an empty lookup', "pause", () => changed(ask, ": undefined;", ": { happened: false };")],
])("the trials find %s", async (_, trial, recipe) => {
  const trials = await Trials.open(recipe(), database);
  await expect(trials[trial](DAY_8)).rejects.toThrow(WRONG_ROWS);
});
