import { token } from "./api.ts";
import { createStore, useStore } from "./store.ts";

type Kept = Readonly<Record<string, { readonly scope: string; readonly value: unknown }>>;

const kept = createStore<Kept>({});
// The next user of this tab must not see the last one's files.
token.subscribe(() => kept.set({}));

/**
 * Like `useState`, but the value outlasts a visit to another page. It stays in this tab's memory.
 * @param scope what the value is about. In any other scope it is `initial`.
 */
export function useKept<T>(name: string, scope: string, initial: T): readonly [T, (value: T) => void] {
  const found = useStore(kept)[name];
  const set = (value: T) => kept.set({ ...kept.get(), [name]: { scope, value } });
  return [found?.scope === scope ? (found.value as T) : initial, set]; // a name always has the same type
}
