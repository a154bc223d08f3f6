import { monotonicMs, systemClock } from "./clock.ts";

/** How often {@link afterRunning} checks the time before it is over. */
const CHECKS = 8;
/** How often {@link runAt} reads the wall clock, ms. */
const WALL_CLOCK_CHECK_MS = 60_000;

/** Why a {@link sleep} ended. */
export type SleepEnd = "elapsed" | "aborted";

/** Longest delay that Node's timers accept, ms. With a longer one they fire at once. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

/** Waits `ms` milliseconds, or until the signal is aborted. It never rejects. */
export function sleep(ms: number, signal?: AbortSignal): Promise<SleepEnd> {
  if (signal?.aborted) return Promise.resolve("aborted");
  return new Promise((resolve) => {
    const timer = setTimeout(() => end("elapsed"), Math.min(ms, TIMER_MS_MAX));
    const onAbort = () => end("aborted");
    const end = (reason: SleepEnd) => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", onAbort);
      resolve(reason);
    };
    signal?.addEventListener("abort", onAbort, { once: true });
  });
}

/**
 * Runs `act` once after `ms` milliseconds, unless the returned function is called before. It does not keep the process
 * alive.
 */
export function runAfter(ms: number, act: () => void): () => void {
  const timer = setTimeout(act, Math.min(ms, TIMER_MS_MAX));
  timer.unref();
  return () => clearTimeout(timer);
}

/**
 * Runs `act` like {@link runAfter}, but first reads the input that is waiting, whose handler may cancel `act`. After
 * the process was frozen, timers fire before any input is read.
 * @param mayRead returns false if `act` must prevent further I/O, and so runs immediately
 */
export function timeOutAfter(ms: number, act: () => void, mayRead: () => boolean = () => true): () => void {
  let cancel = runAfter(ms, () => {
    if (!mayRead()) return act();
    const immediate = setImmediate(act);
    cancel = () => clearImmediate(immediate);
  });
  return () => cancel();
}

/**
 * Runs `act` like {@link runAfter}, when the wall clock reaches `epochMs`, however far ahead that is. It notices within
 * a minute if the clock is set forward.
 */
export function runAt(epochMs: number, act: () => void): () => void {
  const wait = (): (() => void) =>
    runAfter(Math.max(0, Math.min(epochMs - systemClock.now(), WALL_CLOCK_CHECK_MS)), () => {
      if (systemClock.now() >= epochMs) act();
      else cancel = wait();
    });
  let cancel = wait();
  return () => cancel();
}

/** Resolves as `work` does, or with undefined when that takes longer than `ms`. Then nobody waits for it any more. */
export function within<T>(work: Promise<T>, ms: number): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const callOff = runAfter(ms, () => resolve(undefined));
    work.then(resolve, reject).finally(callOff);
  });
}

/** Runs `act` every `ms` milliseconds until the returned function is called. It does not keep the process alive. */
export function runEvery(ms: number, act: () => void): () => void {
  const timer = setInterval(act, Math.min(ms, TIMER_MS_MAX));
  timer.unref();
  return () => clearInterval(timer);
}

/**
 * Runs `act` like {@link runAfter}, but counts only time in which this process ran, and not time in which it was
 * stopped or blocked. Data that arrived meanwhile is read before `act` runs, and its handler may cancel `act`.
 */
export function afterRunning(ms: number, act: () => void): () => void {
  const checkMs = ms / CHECKS;
  let ranMs = 0;
  let checkedAt = monotonicMs();
  let isCancelled = false;
  const stop = runEvery(checkMs, () => {
    const now = monotonicMs();
    ranMs += Math.min(now - checkedAt, 2 * checkMs);
    checkedAt = now;
    if (ranMs < ms) return;
    stop();
    setImmediate(() => {
      if (!isCancelled) act();
    });
  });
  return () => {
    isCancelled = true;
    stop();
  };
}
