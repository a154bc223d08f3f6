/** A program that prints its core's speed ten times a second, in arbitrary units. It takes under 1% of that core. */
const SAMPLE_MS = 100;
/** The fastest try counts, because the others may have had a cold cache or been preempted. */
const TRIES = 4;
const TEXT = JSON.stringify(Array.from({ length: 200 }, (_, n) => ({ key: `k${n}`, n, parts: [n, "x"] })));

function workMs(): number {
  const start = performance.now();
  JSON.stringify(JSON.parse(TEXT));
  return performance.now() - start;
}

setInterval(() => process.stdout.write(`${1 / Math.min(...Array.from({ length: TRIES }, workMs))}\n`), SAMPLE_MS);
