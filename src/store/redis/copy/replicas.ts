import { CopyInterrupted } from "../../copy/port.ts";
import type { Server } from "./server.ts";

/** How long the replicas have to confirm, ms. */
const REPLICATION_MS = 2000;

/**
 * Waits until the replicas have all that was written on this connection. After a failover, a source's replica that has
 * not seen the move would serve again, and a target's replica would lack records.
 */
export async function waitForReplicas(server: Server): Promise<void> {
  const replicas = Number((await server.info("replication"))("connected_slaves"));
  if (replicas > 0 && Number(await server.send("wait", replicas, REPLICATION_MS)) < replicas) {
    throw new CopyInterrupted(`a replica of ${server.address} does not confirm writes: repair or stop it`);
  }
}
