/** Every view has a URL. It is all in the fragment, so that keys never reach the logs of a proxy. */
import { type Messages, secret } from "./api.ts";
import { createStore } from "./store.ts";

export type Params = Readonly<Record<string, string | undefined>>;

interface Route {
  readonly page: string;
  readonly params: Params;
}

export const route = createStore(readRoute());
addEventListener("hashchange", () => route.set(readRoute()));

/** Takes the secret of `onceward console` out of the address bar, so that a copied URL does not contain it. */
function readRoute(): Route {
  const [, page = "", query = ""] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  const { secret: given, ...params } = Object.fromEntries(new URLSearchParams(query));
  if (given !== undefined) {
    secret.set(given);
    history.replaceState(null, "", format(page, params));
  }
  return { page, params };
}

function format(page: string, params: Params): string {
  const present = Object.entries(params).filter((entry): entry is [string, string] => Boolean(entry[1]));
  return `#/${page}${present.length === 0 ? "" : `?${new URLSearchParams(present)}`}`;
}

/** The URL of a page, in the current namespace unless `params` names another. Empty parameters are left out. */
export function href(page: string, params: Params = {}): string {
  return format(page, { ns: route.get().params.ns, ...params });
}

/** The current URL with some parameters changed, on the first page of its list unless `after` is one of them. */
export function hrefWith(params: Params): string {
  const current = route.get();
  return format(current.page, { ...current.params, after: undefined, ...params });
}

export function recordHref(address: Messages["RecordAddress"] | undefined): string {
  return href("record", {
    ns: address?.namespace,
    operation: address?.operation,
    stream: address?.stream,
    key: address?.key,
  });
}

export function navigate(url: string): void {
  location.hash = url;
}

/** Adds the namespace to a URL that has none, without an entry in the browser's history. */
export function setDefaultNamespace(ns: string): void {
  // The URL can be newer than `route`, because `hashchange` comes later.
  route.set(readRoute());
  if (route.get().params.ns) return;
  history.replaceState(null, "", hrefWith({ ns }));
  route.set(readRoute());
}
