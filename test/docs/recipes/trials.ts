/** The trials that every recipe gets. Each one runs the recipe in new scenes, and throws if the rows are wrong. */
import { expect } from "vitest";
import { SCHEMA } from "../../../clients/typescript/src/index.ts";
import { sleep } from "../../../src/base/wait.ts";
import { DAY, HOUR } from "../../support/commands.ts";
import { openEmbedded } from "../../support/embedded-harness.ts";
import type { Database, Intent, Recipe } from "./recipe.ts";
import { type Caller, PAST_LEASE, PROVIDER_TABLE, Scene } from "./scene.ts";

/** Past every default retention, including that of a retryable record. */
const LATE = 31 * DAY;

export class Trials {
  readonly #recipe: Recipe;
  readonly #database: Database;
  #clear = "";
  /** The steps of a try that meets no fault. */
  #steps: readonly string[] = [];
  #providerCalls = 0;

  private constructor(recipe: Recipe, database: Database) {
    this.#recipe = recipe;
    this.#database = database;
  }

  /** Replaces the database's tables with the recipe's, and runs it once. */
  static async open(recipe: Recipe, database: Database): Promise<Trials> {
    const trials = new Trials(recipe, database);
    const { pool } = database;
    await pool.query(`DROP SCHEMA public CASCADE; CREATE SCHEMA public; ${SCHEMA}; ${PROVIDER_TABLE}`);
    await pool.query(recipe.tables ?? "");
    const { rows } = await pool.query("SELECT relid::regclass AS name FROM pg_stat_user_tables");
    trials.#clear = rows.map(({ name }) => `DELETE FROM ${name};`).join("");
    await trials.#scene(async (scene) => {
      const caller = await scene.caller();
      expect(await caller.try(recipe.intents[0])).toBe("done");
      expect(await scene.rows(), "the rows after one try").toEqual(recipe.rows[0]);
      trials.#steps = [...caller.host.steps];
      trials.#providerCalls = (await scene.provider()).requests;
    });
    expect(trials.#steps.length).toBeGreaterThan(2);
    expect(trials.#providerCalls > 0, "callsProvider").toBe(recipe.callsProvider === true);
    return trials;
  }

  duplicate(): Promise<void> {
    const [first] = this.#recipe.intents;
    return this.#scene(async (scene) => {
      const callers = [await scene.caller(), await scene.caller()];
      const paused = callers.map(({ host }) => host.pauseBefore(2));
      const tries = callers.map((caller) => caller.try(first));
      await Promise.all(tries.map((tried, index) => Promise.race([tried, paused[index]])));
      for (const { host } of callers) host.resume();
      const endings = await Promise.all(tries);
      for (const [index, caller] of callers.entries()) {
        expect(await scene.retry(caller, first, endings[index])).toBe("done");
        expect(await caller.try(first)).toBe("done");
      }
      await this.#expectRows(scene, [first], "after duplicates");
      expect(scene.resolved).toEqual([]);
    });
  }

  second(): Promise<void> {
    const { intents, declined, hasNoFingerprint } = this.#recipe;
    const [first, second] = intents;
    return this.#scene(async (scene) => {
      const caller = await scene.caller();
      if (declined) expect([await caller.try(declined), await caller.try(declined)]).toEqual(["rejected", "rejected"]);
      await caller.try(first);
      if (!hasNoFingerprint) expect(await caller.try({ ...second, id: first.id }), "a reused key").toBe("rejected");
      for (const intent of [second, first, second]) expect(await caller.try(intent)).toBe("done");
      await this.#expectRows(scene, intents, "after the second effect");
    });
  }

  kill(): Promise<void> {
    return this.#killAndRetry(0);
  }

  /**
   * While the first try is paused, another host runs its retry or the second intent. The second intent also runs only
   * up to the same step, so that the paused host continues in the middle of it.
   */
  async pause(): Promise<void> {
    const [first, second] = this.#recipe.intents;
    for (const [other, isHalfway] of [
      [first, false],
      [second, false],
      [second, true],
    ] as const) {
      await this.#atEachStep(async (scene, step, when) => {
        const [slow, next] = [await scene.caller(), await scene.caller()];
        const paused = slow.host.pauseBefore(step);
        const slowTry = slow.try(first);
        await paused;
        await scene.store.advance(PAST_LEASE);
        const nextTry = next.try(other);
        await this.#untilEndedOrBlocked(isHalfway ? Promise.race([nextTry, next.host.pauseBefore(step)]) : nextTry);
        slow.host.resume();
        await this.#untilEndedOrBlocked(slowTry);
        next.host.resume();
        const endings = await Promise.all([slowTry, nextTry]);
        expect(await scene.retry(next, first, endings[0])).toBe("done");
        expect(await scene.retry(next, other, endings[1])).toBe("done");
        await this.#expectRows(scene, other === first ? [first] : [first, second], `paused ${when} for ${other.id}`);
      });
    }
  }

  late(delayMs = LATE): Promise<void> {
    return this.#killAndRetry(delayMs);
  }

  /** Without the entity's row, the recipe must write it or reject the intent. */
  empty(): Promise<void> {
    const { intents, rows } = this.#recipe;
    return this.#scene(async (scene) => {
      await this.#database.pool.query(this.#clear);
      const caller = await scene.caller();
      const ending = await scene.retry(caller, intents[0]);
      expect(await scene.rows(), `the rows after "${ending}"`).toEqual(ending === "done" ? rows[0] : []);
    });
  }

  /** The provider replays a 500 for its key, so that intent ends only after the retry window, by an operator. */
  async outage(): Promise<void> {
    const [first] = this.#recipe.intents;
    for (let call = 1; call <= this.#providerCalls; call++) {
      for (const status of [429, 503, 500, 409]) {
        await this.#scene(async (scene) => {
          (await scene.provider()).faults.set(call, status);
          const caller = await scene.caller();
          await caller.try(first);
          await scene.store.advance(PAST_LEASE);
          const second = await caller.try(first);
          if (status === 500) await scene.store.advance(23 * HOUR);
          const ending = await scene.retry(caller, first, second).catch((error: Error) => error);
          await this.#expectRows(scene, [first], `call ${call} got ${status}`, status === 500);
          expect(ending).toBe("done");
        });
      }
    }
  }

  /** The host is killed when it has spent the money, and before it stores that. Only the next intent is declined. */
  exact(): Promise<void> {
    const { intents, exact, rows } = this.#recipe;
    return this.#scene(async (scene) => {
      await this.#database.pool.query(exact?.sql ?? "");
      (await scene.provider()).balance = Number(intents[0].cents ?? 0);
      const next = await this.#killBefore(scene, this.#steps.findIndex((step) => step.startsWith("complete")) + 1);
      expect(await scene.retry(next, intents[0]), "the retry of a committed payment").toBe("done");
      expect(await next.try(intents[1]), "a payment from the empty account").not.toBe("done");
      expect(await scene.rows(), "the rows of the empty account").toEqual(exact?.rows ?? rows[0]);
    });
  }

  /** Kills a try of the first intent, and returns another caller. */
  async #killBefore(scene: Scene, step: number): Promise<Caller> {
    const [killed, next] = [await scene.caller(), await scene.caller()];
    const paused = killed.host.pauseBefore(step);
    void killed.try(this.#recipe.intents[0]);
    await paused;
    await killed.host.kill();
    return next;
  }

  /** After a late retry has finished the intent, a duplicate arrives later still. */
  #killAndRetry(delayMs: number): Promise<void> {
    const [first] = this.#recipe.intents;
    return this.#atEachStep(async (scene, step, when) => {
      const next = await this.#killBefore(scene, step);
      await scene.store.advance(delayMs);
      expect(await scene.retry(next, first)).toBe("done");
      await this.#expectRows(scene, [first], `killed ${when}`, delayMs > 0);
      if (delayMs === 0) return;
      await scene.store.advance(LATE);
      expect(await next.try(first)).toBe("done");
      await this.#expectRows(scene, [first], `killed ${when}, and duplicated a month after its retry`, true);
    });
  }

  async #expectRows(scene: Scene, intents: readonly Intent[], when: string, isLate = false): Promise<void> {
    const { rows, holds } = this.#recipe;
    expect(await scene.rows(), `the rows when ${when}`).toEqual(rows[intents.length - 1]);
    if (holds === "always" || (holds === "late" && isLate)) return;
    const needless = scene.resolved.filter((happened) => happened || holds !== "unsent");
    expect(needless, `the records that needed an operator when ${when}`).toEqual([]);
  }

  /** Nothing has left the host before its first step. */
  async #atEachStep(run: (scene: Scene, step: number, when: string) => Promise<void>): Promise<void> {
    for (let step = 2; step <= this.#steps.length; step++) {
      await this.#scene((scene) => run(scene, step, `before step ${step} (${this.#steps[step - 1]})`));
    }
  }

  async #scene(run: (scene: Scene) => Promise<void>): Promise<void> {
    await this.#database.pool.query(`${this.#clear} ${this.#recipe.seed ?? ""}`);
    const scene = new Scene(this.#recipe, this.#database, await openEmbedded());
    await run(scene).finally(() => scene.close());
  }

  /** A try can wait for a lock of the paused host's transaction. */
  async #untilEndedOrBlocked(tried: Promise<unknown>): Promise<void> {
    const hasEnded = tried.then(() => true);
    while (!(await Promise.race([hasEnded, sleep(5).then(() => false)]))) {
      if ((await this.#database.pool.query("SELECT FROM pg_locks WHERE NOT granted")).rowCount) return;
    }
  }
}
