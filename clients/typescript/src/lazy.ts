/** Query builders and Observables do nothing until they are awaited or subscribed to. */
import type { Maybe } from "./maybe.ts";

interface Observable<T> {
  subscribe(observer: { next(value: T): void; error(error: unknown): void; complete(): void }): unknown;
}

/** Awaits a thenable and takes the last value of an Observable. Returns any other value synchronously. */
export function force<T>(value: T | PromiseLike<T>): Maybe<T> {
  if (hasMethod(value, "then")) return Promise.resolve(value).then<T>(force);
  return isObservable<T>(value) ? lastValueOf(value).then(force) : (value as T);
}

export function hasMethod(value: unknown, name: PropertyKey): boolean {
  return typeof (value as Record<PropertyKey, unknown> | undefined)?.[name] === "function";
}

/** `subscribe` alone is not enough: an entity such as a customer may have a method of that name. */
export function isObservable<T>(value: unknown): value is Observable<T> {
  if (!hasMethod(value, "subscribe")) return false;
  return hasMethod(value, "@@observable") || hasMethod(value, Reflect.get(Symbol, "observable") ?? "@@observable");
}

function lastValueOf<T>(observable: Observable<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    let last: T;
    const next = (value: T) => {
      last = value;
    };
    observable.subscribe({ next, error: reject, complete: () => resolve(last) });
  });
}
