/** The faults of the trial. ONCEWARD_SEED selects their order, and the other payments that are in flight. */
import { TransactionRollbackError } from "drizzle-orm";
import { expect } from "vitest";
import { seeded, shuffled } from "../../../bench/random.ts";
import { DAY } from "../../support/commands.ts";
import { SEED } from "../../support/seeded.ts";
import { type Fault, type Lab, type Payment, payment } from "./lab.ts";

interface Round extends Partial<Payment> {
  /** What happens to the payment's first request to the guard, or to the handler. */
  readonly guard?: Fault;
  readonly handler?: Fault;
  /** Every request gets the fault, until the sender gives up. */
  readonly lasts?: true;
}

/** Loses the response, after `then`. */
function lose(then?: () => Promise<unknown>): Fault {
  return async (forward) => void (await forward().then(then));
}

function roundsOf({ kill }: Lab): Record<string, Round> {
  return {
    "guard's response lost": { guard: lose() },
    "every response lost": { guard: lose(), lasts: true },
    "handler's response lost": { handler: lose() },
    "sender killed": { guard: lose(() => kill("sender")) },
    "guard killed": { handler: lose(() => kill("guard")) },
    "handler killed after booking": { handler: lose(() => kill("handler")) },
    "handler killed before booking": { handler: async () => void (await kill("handler")) },
    invalid: { cents: -100 },
    "unknown account": { account: "bob" },
  };
}

/** Publishes a payment for each fault, and one behind it in its stream. Returns the ids of all committed payments. */
export async function runFaults(lab: Lab): Promise<string[]> {
  const random = seeded(SEED);
  const committed: string[] = [];
  for (const [id, { guard, handler, lasts, ...changed }] of shuffled(Object.entries(roundsOf(lab)), random)) {
    const name = `${guard ? "guard" : "handler"} ${id}` as const;
    const fault = guard ?? handler;
    if (fault !== undefined) {
      lab.faults.set(name, (forward) => {
        if (!lasts) lab.faults.delete(name);
        return fault(forward);
      });
    }
    const rolledBack = lab.publish(id, [payment(`rolled back ${id}`)], { rollsBack: true });
    await expect(rolledBack).rejects.toThrow(TransactionRollbackError);
    const others = Array.from({ length: 1 + random() * 4 }, (_, n) => payment(`beside ${id} ${n}`));
    const streams = [[payment(id, changed), payment(`after ${id}`)], others];
    for (const payments of shuffled(streams, random)) await lab.publish(payments[0]!.id, payments);
    committed.push(...streams.flat().map((one) => one.id));
    await lab.settled();
    lab.faults.clear();
  }
  return committed;
}

/** Redrives without any check on day 20, after the default tombstone, and on day 40, after the default hold. */
export async function redriveLate(lab: Lab): Promise<void> {
  for (let n = 0; n < 2; n++) {
    lab.advance(20 * DAY);
    await lab.redriveAll();
    await lab.settled();
  }
}

export async function doubled(lab: Lab): Promise<string[]> {
  return (await lab.booked()).filter((id, n, all) => all.indexOf(id) !== n);
}
