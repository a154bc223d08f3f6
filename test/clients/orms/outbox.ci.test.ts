/** Runs docs/reference/outbox-orms.md as printed. outbox.long.test.ts makes the mistakes that the page warns of. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { GO_MS_MAX } from "../go/go.ts";
import { balancesOf, type Deposit, openBank } from "./bank.ts";
import { ORMS, type Writer, writerOf } from "./writers.ts";

const DEPOSITS_PER_WALLET = 40;
/** Has characters of two, three and four bytes, and a combining accent. */
const NOTE = "Zoë paid 5 € 支付 💸 e\u0301";

const bank = await openBank();
afterAll(bank.close);
await bank.startSidecar();

describe.each(ORMS)("the outbox with %s", (orm) => {
  let writer: Writer;
  beforeAll(async () => {
    writer = await writerOf(orm, bank.folder);
  }, GO_MS_MAX);

  it("publishes after a writer that holds the row, and keeps that writer's deposit", async () => {
    expect(await bank.race(writer, [orm, 1, "second"])).toEqual([]);
    expect(balancesOf(await bank.delivered(orm))).toEqual([100, 101]);
    expect(await bank.balance(orm)).toBe(101);
  });

  it("delivers racing deposits in commit order and byte for byte, and none that was rolled back", async () => {
    const wallets = [1, 2, 3].map((number) => `${orm}-${number}`);
    const balances = Array.from({ length: DEPOSITS_PER_WALLET }, (_, index) => index + 1);
    const deposits = balances.flatMap((round) =>
      (round % 10 === 0 ? [-1000, 1] : [1]).flatMap((cents) => wallets.map((id): Deposit => [id, cents, NOTE])),
    );
    const overdrafts = deposits.filter(([, cents]) => cents !== 1);
    expect(await bank.write(writer, deposits)).toEqual(overdrafts.map(() => expect.stringContaining("overdrawn")));

    const isPython = orm === "SQLAlchemy" || orm === "Django";
    for (const wallet of wallets) {
      const compact = balances.map((balance) => JSON.stringify({ balance, note: NOTE, wallet }));
      const expected = compact.map((body) => Buffer.from(isPython ? body.replace(/[:,]/g, "$& ") : body));
      const bodies = await bank.delivered(wallet);
      expect(balancesOf(bodies)).toEqual(balances);
      expect(bodies).toEqual(expected);
      expect(await bank.balance(wallet)).toBe(DEPOSITS_PER_WALLET);
    }
  });

  if (orm === "GORM" || orm === "Hibernate") {
    it("keeps the table's columns in an automatic migration, and delivers a long event", async () => {
      const deposit: Deposit = [`${orm}-migrated`, 1, "long".repeat(100)];
      expect(await bank.migrateAndWrite(writer, deposit)).toEqual({ errors: [], changed: [] });
      expect(balancesOf(await bank.delivered(deposit[0]))).toEqual([1]);
      expect(await bank.balance(deposit[0])).toBe(1);
    });
  }
});
