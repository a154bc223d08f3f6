/** The part of Vitest's API that the cases use, on top of Mocha's globals. The assertions are Vitest's own. */
import { setTimeout as pause } from "node:timers/promises";
import { expect as vitestExpect } from "vitest";

type Body = (...args: unknown[]) => unknown;
type Define = (title: string, body: Body) => void;
type Hook = (body: Body) => void;

const mocha = globalThis as unknown as Record<"describe" | "it", Define> &
  Record<"before" | "beforeEach" | "after", Hook>;

const POLLS_MAX = 500;
const POLL_INTERVAL_MS = 10;

function withEach(define: Define) {
  const each = (rows: readonly unknown[]) => (title: string, body: Body) => {
    const areLists = rows.every(Array.isArray);
    for (const [index, row] of rows.entries()) {
      // Stryker selects tests by title, so each row needs its own, which is the same in every process.
      define(`${title} (row ${index + 1})`, () => (areLists ? body(...(row as unknown[])) : body(row)));
    }
  };
  return Object.assign((title: string, body: Body) => define(title, body), { each });
}

/** Vitest's own `expect.poll` works only inside its runner. */
function poll(read: () => unknown) {
  return {
    async toBe(expected: unknown): Promise<void> {
      for (let polls = 0; polls < POLLS_MAX && (await read()) !== expected; polls++) await pause(POLL_INTERVAL_MS);
      vitestExpect(await read()).toBe(expected);
    },
  };
}

export const describe = withEach(mocha.describe);
export const it = withEach(mocha.it);
export const expect = Object.assign(vitestExpect, { poll });
export const { before: beforeAll, beforeEach, after: afterAll } = mocha;

/** Only cases that do not run here call it, but their files import it. */
export function onTestFinished(): never {
  throw new Error("a case in decisionCases cannot use onTestFinished");
}
