/** What the test shares with the programs in its pods. */
import pg from "pg";

/** Where pods mount the test's folder, and the folder of the ledger's socket. */
export const MOUNTS = { test: "/test", ledger: "/ledger" } as const;
/** While this file exists, events are handled more slowly than they arrive. */
export const SLOW_FLAG = `${MOUNTS.test}/slow`;
export const WEBHOOK_SECRET = "a secret that only this test uses";

/** Each kind of traffic, by its URL. */
export const ROUTES = {
  client: "http://shop.staging.svc.cluster.local/pay",
  catalogue: "http://shop.staging.svc.cluster.local/catalogue",
  guard: "http://guarded.staging.svc.cluster.local/charges",
  inbox: "http://hooks.staging.svc.cluster.local/hooks/github",
  shared: "http://remote.staging.svc.cluster.local/pay",
} as const;
export type Route = keyof typeof ROUTES;

export function openLedger(): pg.Pool {
  return new pg.Pool({ host: MOUNTS.ledger, user: "admin", database: "postgres", max: 2 });
}
