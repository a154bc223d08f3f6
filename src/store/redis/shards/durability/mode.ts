/** The barrier delays replies until the replicas have the write (ONCEWARD_DURABILITY). */
import { type Durability, formatDurability } from "../../../../config/redis/durability.ts";
import type { Connection } from "../../../redis-client/connection.ts";
import type { Finding, ServerFacts } from "../server-info.ts";
import { Barrier, type BarrierDeps } from "./barrier.ts";

/** A level of ONCEWARD_DURABILITY other than `none`. Only sidecars that have one load this folder. */
export class DurableMode {
  readonly #durability: Durability;

  constructor(durability: Durability) {
    this.#durability = durability;
  }

  get waitsForReplicas(): boolean {
    return this.#durability.replicas > 0;
  }

  /** Returns the function with which a server's flusher creates its barrier. */
  barrierFor(node: Pick<BarrierDeps, "name" | "commandTimeout" | "scripts">, connection: Connection) {
    return (requestFlush: () => void) =>
      new Barrier({ ...node, connection, durability: this.#durability, requestFlush });
  }

  /** The text for `onceward info`. `persistence` describes the master alone. */
  describe(persistence: string | undefined): string {
    const { kind, replicas } = this.#durability;
    const level = `${formatDurability(this.#durability)}: every acknowledged write is`;
    const others = `${replicas} ${replicas === 1 ? "replica" : "replicas"}`;
    const alone = persistence === undefined ? "" : `; the master alone has ${persistence}`;
    if (kind === "replicas") return `${level} also on ${others}${alone}`;
    return `${level} on the disk of the master${replicas === 0 ? "" : ` and of ${others}`}`;
  }

  findingsOf({ replicas, persistence }: ServerFacts): Finding[] {
    const required = this.#durability.replicas;
    const setting = `ONCEWARD_DURABILITY=${formatDurability(this.#durability)}`;
    const findings: Finding[] = [];
    if (required > 0 && replicas === required) {
      const risk = "after a failover or the loss of a replica, calls fail until another replica has synced";
      findings.push({ code: "NO_SPARE_REPLICA", message: `${setting} needs all its replicas: ${risk}; add one` });
    }
    if (this.#durability.kind === "synced" && ["aof_everysec", "aof_no", "aof_paused"].includes(persistence)) {
      const fix = "set appendfsync always and no-appendfsync-on-rewrite no on every server";
      findings.push({ code: "SLOW_SYNC", message: `${setting} can wait a second or more for each sync: ${fix}` });
    }
    return findings;
  }
}
