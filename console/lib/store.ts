import { useLayoutEffect, useState } from "preact/hooks";

/** A value that is shared by the whole page. */
export interface Store<T> {
  get(): T;
  set(value: T): void;
  subscribe(listener: () => void): () => void;
}

export function createStore<T>(initial: T): Store<T> {
  const listeners = new Set<() => void>();
  let value = initial;
  return {
    get: () => value,
    set(next) {
      value = next;
      for (const listener of [...listeners]) listener();
    },
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}

/** Renders the component again whenever the value changes. */
export function useStore<T>(store: Store<T>): T {
  const [, setRenders] = useState(0);
  useLayoutEffect(() => store.subscribe(() => setRenders((renders) => renders + 1)), [store]);
  return store.get();
}

/** A text that survives a reload, unless the browser blocks local storage. */
export function savedStore(name: string): Store<string> {
  const key = `onceward.${name}`;
  const store = createStore("");
  try {
    store.set(localStorage.getItem(key) ?? "");
    store.subscribe(() => localStorage.setItem(key, store.get()));
  } catch {
    // The value then lasts as long as the page.
  }
  return store;
}
