/**
 * The kill drill, for any broker and consumer: two consumers share 400 orders, and are killed five times in the middle
 * of an effect. Triggers in the database choose the moments, so the consumer needs no test hooks.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type Consumer, kill, type Lab, openLab, type Program } from "./lab.ts";

export const LANES = 4;
const ORDERS = 400;
const KILLS = 5;
const ROWS_PER_KILL = 60;
/** One effect takes this long, which must exceed the broker's poll interval or visibility timeout. */
const SLOW_SECONDS = 8;
/** Must exceed the time in which the broker redelivers after a kill, so that the new consumer meets IN_PROGRESS. */
const LEASE = "6s";
export const DRILL_MS_MAX = 480_000;

export interface DrillMessage {
  /** Send it as the header or attribute `idempotency-key`. */
  readonly id: string;
  /** The partition or FIFO group, from 0 to LANES - 1. */
  readonly lane: number;
  readonly body: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** An empty topic or queue. */
export interface DrillQueue {
  /** Tells a consumer where the queue is. */
  readonly env: Readonly<Record<string, string>>;
  /** Whether the broker keeps each lane in order. */
  readonly isOrdered: boolean;
  send(messages: readonly DrillMessage[]): Promise<void>;
  /** Messages that are not acknowledged, including those that a consumer holds. */
  backlog(): Promise<number>;
  countDeadLetters(): Promise<number>;
}

/** What {@link runKillDrill} resolves to for a correct consumer. */
export const PASSED = { rows: ORDERS, kills: KILLS, lost: [], twice: [], outOfOrder: [], left: 0, deadLetters: 0 };

/**
 * Gate k stops every effect once the table has 60 k rows. Odd gates stop it before its insert. Even gates stop it
 * inside COMMIT, so that the row is committed although the consumer dies before it can tell the sidecar.
 */
const TRIGGERS = `
  CREATE SEQUENCE slow_effects;
  CREATE FUNCTION gate() RETURNS trigger LANGUAGE plpgsql AS $$
  DECLARE k bigint;
  BEGIN
    IF NEW.id = 'order-350' THEN
      IF nextval('slow_effects') = 1 THEN PERFORM pg_sleep(${SLOW_SECONDS}); END IF;
    END IF;
    k := (SELECT count(*) FROM orders) / ${ROWS_PER_KILL};
    IF (k % 2 = 1) = (TG_WHEN = 'BEFORE') THEN PERFORM pg_advisory_xact_lock_shared(k); END IF;
    RETURN NEW;
  END $$;
  CREATE TRIGGER at_insert BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION gate();
  CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON orders INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION gate();
  SELECT pg_advisory_lock(k) FROM generate_series(1, ${KILLS}) k`;
const AT_GATE = `SELECT usename FROM pg_locks JOIN pg_stat_activity USING (pid)
  WHERE locktype = 'advisory' AND NOT granted AND objid = $1`;

const numberOf = (id: string) => Number(id.slice("order-".length));
const IDS = Array.from({ length: ORDERS }, (_, n) => `order-${n}`);

/** Every fifth order is sent again, a little later. */
function messages(): DrillMessage[] {
  const ids = IDS.flatMap((id, n) => (n % 5 === 4 ? [id, `order-${n - 4}`] : [id]));
  return ids.map((id) => ({ id, lane: numberOf(id) % LANES, body: JSON.stringify({ id }) }));
}

/** For a consumer whose transactions have many rows, and could skip a gate: sends the orders one gate at a time. */
export function inWaves(queue: DrillQueue): DrillQueue {
  const waves: DrillMessage[][] = [];
  return {
    ...queue,
    async send(all) {
      let newest = 0;
      const waveOf = ({ id }: DrillMessage) => {
        newest = Math.max(newest, numberOf(id));
        return Math.floor((newest + 1) / ROWS_PER_KILL);
      };
      waves.push(...Map.groupBy(all, waveOf).values());
    },
    async backlog() {
      const backlog = await queue.backlog();
      const next = backlog === 0 ? waves.shift() : undefined;
      if (next !== undefined) await queue.send(next);
      return backlog + (next?.length ?? 0) + waves.flat().length;
    },
  };
}

/** Runs the drill to its end. Rejects if a consumer exits without having been killed. */
export async function runKillDrill(queue: DrillQueue, program: Program) {
  const deadline = performance.now() + DRILL_MS_MAX - 60_000;
  const lab = await openLab({ ONCEWARD_LEASE: LEASE });
  try {
    await lab.sql.query(TRIGGERS);
    await queue.send(messages());
    const start = () => lab.startConsumer(program, queue.env);
    const consumers = [await start(), await start()];
    let kills = 0;
    while ((await queue.backlog()) > 0 && performance.now() < deadline) {
      const exited = consumers.find((consumer) => consumer.hasExited());
      if (exited !== undefined) throw new Error(`a consumer exited: ${exited.stdout()}${exited.stderr()}`);
      const victim = await waitingAt(lab, kills + 1, consumers);
      if (victim !== undefined) {
        await kill(victim);
        await lab.sql.query("SELECT pg_advisory_unlock($1)", [++kills]);
        consumers[consumers.indexOf(victim)] = await start();
      }
      await sleep(250);
    }
    await lab.killConsumers();
    const rows = await lab.rows();
    return {
      rows: rows.length,
      kills,
      lost: IDS.filter((id) => !rows.includes(id)),
      twice: rows.filter((id, index) => rows.indexOf(id) !== index),
      outOfOrder: queue.isOrdered ? outOfOrder(rows) : [],
      left: await queue.backlog(),
      deadLetters: await queue.countDeadLetters(),
    };
  } finally {
    await lab.stop();
  }
}

async function waitingAt(lab: Lab, gate: number, consumers: readonly Consumer[]): Promise<Consumer | undefined> {
  const { rows } = await lab.sql.query(AT_GATE, [gate]);
  return consumers.find(({ user }) => rows.some(({ usename }) => usename === user));
}

function outOfOrder(rows: readonly string[]): string[] {
  const lanes = Map.groupBy(rows, (id) => numberOf(id) % LANES).values();
  return [...lanes].flatMap((ids) => ids.filter((id, index) => numberOf(id) < numberOf(ids[index - 1] ?? id)));
}
