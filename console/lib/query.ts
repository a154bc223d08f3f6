import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { createStore } from "./store.ts";

const POLL_MS = 5000;
/** A slow query waits this many times its own duration before it runs again, which bounds the load on the sidecar. */
const SCAN_PAUSE_FACTOR = 200;
/** The same once its data is known to have changed. */
const OUTDATED_PAUSE_FACTOR = 5;

export const paused = createStore(false);
const refreshes = createStore(0);

/** Reloads every live query now, even while updates are paused. */
export function refreshAll(): void {
  refreshes.set(refreshes.get() + 1);
}

export interface Query<T> {
  /** Kept while a reload runs, and after it fails. */
  readonly data?: T | undefined;
  readonly error?: Error | undefined;
  /** True until the first load has ended. `data` is then a partial result. */
  readonly loading: boolean;
}

export interface LoadContext<T> {
  readonly signal: AbortSignal;
  /** Shows a partial result of the first load. */
  readonly partial: (data: T) => void;
}

/** `live` reloads every few seconds, `scan` is for loads whose cost grows with the store, `once` never reloads. */
type Pace = "live" | "scan" | "once";

/**
 * Loads data, and starts over when `key` changes. A hidden tab makes no calls.
 * @param summary of the same data, from a cheaper query. When it changes, the data is reloaded early.
 */
export function useQuery<T, Part extends T = never>(
  key: unknown,
  load: (context: LoadContext<Part>) => Promise<T>,
  pace: Pace = "live",
  summary = "",
): Query<T> {
  const id = JSON.stringify(key);
  const [state, setState] = useState<Query<T> & { readonly id?: string }>({ loading: true });
  const latest = useRef({ load, summary });
  latest.current = { load, summary };
  useLayoutEffect(() => {
    let running: AbortController | undefined;
    let dueAt = Number.POSITIVE_INFINITY;
    let loaded = { summary: "", reloadAt: Number.POSITIVE_INFINITY };
    let last: Query<T> = { loading: true };
    const run = async () => {
      running?.abort();
      running = new AbortController();
      const { signal } = running;
      const show = (next: Query<T>) => {
        if (signal.aborted) return;
        last = next;
        setState({ ...next, id });
      };
      const began = performance.now();
      dueAt = Number.POSITIVE_INFINITY;
      loaded = { summary: latest.current.summary, reloadAt: dueAt };
      try {
        const partial = (data: T) => last.loading && show({ data, loading: true });
        show({ data: await latest.current.load({ signal, partial }), loading: false });
      } catch (error) {
        show({ data: last.loading ? undefined : last.data, error: error as Error, loading: false });
      }
      if (signal.aborted || pace === "once") return;
      const now = performance.now();
      dueAt = now + Math.max(POLL_MS, pace === "scan" && !last.error ? (now - began) * SCAN_PAUSE_FACTOR : 0);
      loaded.reloadAt = now + (now - began) * OUTDATED_PAUSE_FACTOR;
    };
    void run();
    const isDue = () => performance.now() >= (loaded.summary === latest.current.summary ? dueAt : loaded.reloadAt);
    const timer = setInterval(() => isDue() && !paused.get() && !document.hidden && run(), 500);
    const unsubscribe = refreshes.subscribe(() => (pace !== "once" || last.error) && run());
    return () => {
      running?.abort();
      clearInterval(timer);
      unsubscribe();
    };
  }, [id, pace]);
  return state.id === id ? state : { loading: true };
}

/** The current time, updated every few seconds, for relative times. */
export function useNow(): number {
  const [, setTicks] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTicks((ticks) => ticks + 1), POLL_MS);
    return () => clearInterval(timer);
  }, []);
  return Date.now();
}
