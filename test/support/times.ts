/** Fewer Begins than a sidecar starts in one turn, so that it rejects none of them, however slow the machine is. */
const CONCURRENT_MAX = 32;

/** Calls `act` with the numbers from 0 to `count` - 1, a few at a time. */
export async function times<Result>(count: number, act: (n: number) => Promise<Result>): Promise<Result[]> {
  const results: Result[] = [];
  for (let from = 0; from < count; from += CONCURRENT_MAX) {
    const length = Math.min(CONCURRENT_MAX, count - from);
    results.push(...(await Promise.all(Array.from({ length }, (_, n) => act(from + n)))));
  }
  return results;
}
