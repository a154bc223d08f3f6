import { journalOf } from "../../src/domain/operator/journal.ts";
import type { IdempotencyStore } from "../../src/store/port.ts";

/** The stored rows of a namespace's journal with their index, the oldest first. */
export async function journalRows({ indexes }: Pick<IdempotencyStore, "indexes">, namespace: string) {
  const reads = journalOf(namespace).flatMap((index) =>
    Array.from({ length: indexes.parts }, async (_, part) => {
      return (await indexes.read(index, part, { limit: 10_000 })).map((row) => ({ index, row }));
    }),
  );
  return (await Promise.all(reads)).flat().sort((a, b) => (a.row < b.row ? -1 : 1));
}
