/**
 * Makes pairs of calls with the client. For an input line `callers milliseconds`, it runs that many callers in closed
 * loops and prints how many pairs they made. bench/overload/offer.ts describes the other request.
 */
import { createInterface } from "node:readline";
import { openClient } from "./client.ts";
import { offer } from "./offer.ts";
import type { Pair } from "./pair.ts";

const run = Date.now().toString(36);
let started = 0;

/** Lets so many callers make pairs, one after the other each, and resolves to how many they made. */
async function burst(pair: Pair, callers: number, milliseconds: number): Promise<number> {
  const before = started;
  const until = performance.now() + milliseconds;
  const caller = async () => {
    while (performance.now() < until) await pair(`${run}-${++started}`);
  };
  await Promise.all(Array.from({ length: callers }, caller));
  return started - before;
}

const pair = openClient(process.argv[3] ?? "");
console.log("ready");
for await (const line of createInterface(process.stdin)) {
  const numbers = line.split(" ").map(Number);
  if (numbers.length > 2) {
    console.log(await offer((isSlow) => pair(`${isSlow ? "slow" : ""}${run}-${++started}`), numbers));
    continue;
  }
  const [callers = 1, milliseconds = 0] = numbers;
  console.log(await burst(pair, callers, milliseconds));
}
process.exit();
