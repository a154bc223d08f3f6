/** A PostgreSQL primary with one replica behind a relay, and the faults that can be injected into it. */

import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../../support/eventually.ts";
import { PASSWORD, PostgresServer, ROLE } from "../../support/postgres-server.ts";
import { Link } from "../system/link.ts";
import { ALL_LANES, type ChaosStore, type Fault, type FaultContext } from "./faults.ts";

/** Only processes are killed, so the page cache keeps what was written without fsync. */
const SETTINGS = ["fsync = off", "wal_keep_size = 256MB", "wal_retrieve_retry_interval = 100ms"];
const ISOLATED_MS = 1000;
const DROP_MS = 500;
/** Longer than a sidecar's timeout. */
const FROZEN_MS = 3000;
/** The requests that commit: a batch of records, and the end of an inbox transaction. */
const COMMITS = ["onceward.swap(", "COMMIT\0"];
const LOST_RESPONSES_EACH = 5;
const LOST_SHARE = 0.3;

export class FaultyPostgres implements ChaosStore {
  readonly faults: readonly Fault[] = ["kill", "restart", "isolate", "freeze", "failover", "cut", "lose"];
  /** The sidecars connect through it, and it always leads to the primary. */
  readonly link = new Link();
  readonly #isSynchronous: boolean;
  readonly #servers = new Set<PostgresServer>();
  #primary: PostgresServer;
  #replica: PostgresServer;

  private constructor(primary: PostgresServer, isSynchronous: boolean) {
    this.#primary = this.#replica = primary;
    this.#servers.add(primary);
    this.#isSynchronous = isSynchronous;
  }

  static async start({ isSynchronous }: { readonly isSynchronous: boolean }): Promise<FaultyPostgres> {
    const primary = await PostgresServer.start({ settings: SETTINGS });
    const store = new FaultyPostgres(primary, isSynchronous);
    try {
      await primary.sql(`ALTER DATABASE postgres OWNER TO ${ROLE}`);
      // Replicas inherit it, so a promoted one acknowledges nothing until it has a replica of its own.
      if (isSynchronous) primary.configure("synchronous_standby_names = standby");
      await primary.reload();
      await store.#addReplica();
      await store.link.open(primary.socket);
      await store.settled();
      return store;
    } catch (error) {
      await store.remove();
      throw error;
    }
  }

  get url(): string {
    return `postgres://${ROLE}:${PASSWORD}@${this.link.address}/postgres`;
  }

  async settled(): Promise<void> {
    const state = this.#isSynchronous ? "sync" : "async";
    const sql = `SELECT FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = '${state}'`;
    await eventually(async () => (await this.#primary.sql(sql)).length === 1, { what: "the replica to catch up" });
  }

  async inject(fault: Fault, context: FaultContext): Promise<void> {
    if (fault === "cut") await this.#cut();
    else if (fault === "lose") await this.#loseCommitResponses(context);
    else if (fault === "restart") await this.#restart();
    else await this.#failOver(fault, context);
    await context.during(ALL_LANES);
    await this.settled();
  }

  async remove(): Promise<void> {
    this.link.close();
    await Promise.all([...this.#servers].map((server) => server.remove()));
  }

  /** A promoted server that restarts before a sidecar has seen it looks like a restore, which needs an operator. */
  async #restart(): Promise<void> {
    const isSeen = async () => (await this.#primary.sql("SELECT FROM onceward.run WHERE xid = xmin")).length === 1;
    await eventually(isSeen, { what: "a sidecar to see the primary" });
    await this.#primary.stop();
    await this.#primary.resume();
  }

  async #cut(): Promise<void> {
    this.link.dropResponses();
    await sleep(DROP_MS);
    this.link.cut();
  }

  async #loseCommitResponses({ random }: FaultContext): Promise<void> {
    const left = new Map(COMMITS.map((text) => [text, LOST_RESPONSES_EACH]));
    this.link.losesResponseTo = (request) => {
      const [text, count] = [...left].find(([one]) => request.includes(one)) ?? [];
      if (text === undefined || count === undefined || random() >= LOST_SHARE) return false;
      if (count > 1) left.set(text, count - 1);
      else left.delete(text);
      return true;
    };
    await eventually(() => left.size === 0, { what: "commits; the sidecars' logs say whether the store has stopped" });
    this.link.losesResponseTo = undefined;
  }

  async #failOver(fault: Fault, { during }: FaultContext): Promise<void> {
    const old = this.#primary;
    if (fault === "isolate") {
      await this.#replica.stop();
      // Without a synchronous replica the sidecars keep serving, and all that they acknowledge now is lost.
      await Promise.all([sleep(ISOLATED_MS), during(this.#isSynchronous ? ALL_LANES : [])]);
    }
    const thaw = fault === "freeze" ? old.freeze() : await old.stop(fault === "failover" ? "SIGINT" : "SIGQUIT");
    try {
      if (fault === "isolate") await this.#replica.resume();
      await this.#replica.promote();
      this.#primary = this.#replica;
      this.link.target = this.#primary.socket;
      await Promise.all([this.#addReplica(), thaw && sleep(FROZEN_MS)]);
    } finally {
      thaw?.();
    }
    if (thaw) await sleep(ISOLATED_MS); // the old primary still serves the connections that it has
    await old.remove();
    this.#servers.delete(old);
  }

  async #addReplica(): Promise<void> {
    this.#replica = await this.#primary.baseBackup({ asReplica: true });
    this.#servers.add(this.#replica);
    await this.#replica.resume();
  }
}
