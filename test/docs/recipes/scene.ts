/** One run of a recipe: an empty store on a simulated clock, a provider, retrying callers and an operator. */
import { Fatal, NotRun } from "../../../clients/typescript/src/index.ts";
import { downstreamKeyOf } from "../../../src/reconcile/downstream-key.ts";
import { MINUTE } from "../../support/commands.ts";
import type { EmbeddedHarness } from "../../support/embedded-harness.ts";
import { type StripeStandIn, startStripe } from "../../support/stripe.ts";
import { Host } from "./host.ts";
import type { Database, Intent, Recipe, World } from "./recipe.ts";

/** Longer than a default lease or backoff. */
export const PAST_LEASE = 10 * MINUTE;
/** Enough for a retry that finds a hold, the operator's release, and each later step. */
const RETRIES = 5;

export const PROVIDER_TABLE = "CREATE TABLE calls (id SERIAL, effect TEXT, reference TEXT)";

/** What a caller concludes from one try. An error means that it must retry. */
export type Ending = "done" | "rejected" | Error;

export interface Caller {
  readonly host: Host;
  try(intent: Intent): Promise<Ending>;
}

export class Scene implements World {
  readonly recipe: Recipe;
  readonly database: Database;
  readonly store: EmbeddedHarness;
  /** For each record that the operator has resolved, whether its effect had happened. */
  readonly resolved: boolean[] = [];
  readonly #hosts: Host[] = [];
  #provider: Promise<StripeStandIn> | undefined;

  constructor(recipe: Recipe, database: Database, store: EmbeddedHarness) {
    this.recipe = recipe;
    this.database = database;
    this.store = store;
  }

  /** Starts the recipe on a new host. */
  async caller(): Promise<Caller> {
    const host = await Host.start(this.store, this.database.folder);
    this.#hosts.push(host);
    const run = await this.recipe.open(this.recipe.code, host, this);
    host.steps.length = 0; // A program may create its tables when it starts.
    return { host, try: (intent) => run(intent).then(() => "done", endingOf) };
  }

  /** Retries until the intent is done or rejected. `ending` is that of the last try, if it ended. */
  async retry(caller: Caller, intent: Intent, ending: Ending = new Error("no response")): Promise<Ending> {
    for (let retries = 0; ending instanceof Error; retries++) {
      if (retries === RETRIES) throw new Error(`no retry of ${intent.id} ends: ${ending.message}`, { cause: ending });
      await this.store.advance(PAST_LEASE);
      if (/onceward resolve|UNRESOLVED|Contact the service's operator/.test(ending.message))
        await this.#resolveHeld(caller.host);
      ending = await caller.try(intent);
    }
    return ending;
  }

  provider(): Promise<StripeStandIn> {
    this.#provider ??= startStripe({
      nowMs: () => this.store.nowUs() / 1000,
      onPayment: async (parameters, key) => {
        const effect = parameters.get("description") ?? `refund ${parameters.get("amount")}`;
        const insert = "INSERT INTO calls (effect, reference) VALUES ($1, $2) RETURNING id";
        return (await this.database.pool.query(insert, [effect, parameters.get("metadata[reference]") ?? key])).rows[0]
          .id;
      },
    });
    return this.#provider;
  }

  async send(host: Host, effect: string, { reference = "", cents = 0 }: Parameters<World["send"]>[2]): Promise<object> {
    await host.step(effect);
    const { sdk } = await this.provider();
    return sdk.charges.create({ amount: Number(cents), description: effect, metadata: { reference } });
  }

  async find(...references: string[]): Promise<object | undefined> {
    return (await this.database.pool.query("SELECT id FROM calls WHERE reference = ANY($1)", [references])).rows[0];
  }

  /** The provider's calls and the recipe's own rows, sorted. */
  async rows(): Promise<string[]> {
    const { read, readMore } = this.recipe;
    const text = `SELECT effect FROM calls ${read ? `UNION ALL ${read}` : ""}`;
    const { rows } = await this.database.pool.query(text);
    return [...rows.map(({ effect }) => effect), ...((await readMore?.(this)) ?? [])].toSorted();
  }

  async close(): Promise<void> {
    await Promise.all(this.#hosts.map((host) => host.kill()));
    (await this.#provider)?.close();
    await this.store.close();
  }

  /** Follows the runbook: searches the provider for each record's key and downstream keys, and resolves it. */
  async #resolveHeld({ onceward }: Host): Promise<void> {
    const records = await Array.fromAsync(onceward.admin.list({ states: ["unknown", "deadLettered"] }));
    for (const { address, token } of records) {
      const parts = this.recipe.parts ?? [];
      const found = await this.find(address.key, ...parts.map((part) => downstreamKeyOf(address, part)));
      const result = { body: JSON.stringify(found ?? null), contentType: "application/json" };
      // The operator confirms every retry, so that only the recipe protects the effect.
      const resolution = found ? "succeeded" : "retry";
      await onceward.admin.resolve(address, { resolution, result, token, allowOld: true });
      if (found === undefined) await this.recipe.afterRelease?.(this, address.key);
      this.resolved.push(found !== undefined);
    }
  }
}

function endingOf(error: Error): Ending {
  const outcome = error instanceof NotRun ? error.outcome : "";
  if (outcome === "resultGone" || outcome === "stale") return "done";
  return error instanceof Fatal || outcome === "failed" || outcome === "mismatch" ? "rejected" : error;
}
