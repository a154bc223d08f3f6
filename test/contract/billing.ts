/** The namespace `billing` of a recorded store has what 0.7.0 did not store: the parent of an inner call. */
import type { Serving } from "./builds.ts";

export const OUTER = { namespace: "billing", operation: "invoice-paid", stream: "customer-1", key: "in_1" };
export const INNER = { namespace: "billing", operation: "mail", stream: "", key: "mail-1" };

export async function storeBilling({ client }: Serving): Promise<void> {
  const { attempt } = await client.begin({ address: INNER, parent: OUTER, lapsePolicy: "HOLD" });
  await client.renew({ address: INNER, fencingToken: attempt?.fencingToken ?? "", endLease: true });
}
