import { reservePort } from "../../test/support/ports.ts";
import { ensureRedis, startRedis, startSidecar, untilServed } from "../support/servers.ts";
import type { Workspace } from "../support/workspace.ts";

/** Who the programs call, `host:port` each. */
export interface Addresses {
  readonly sidecar: string;
  readonly redis: string;
}

/** Starts one Redis, and one sidecar that keeps its records there. */
export async function startServers(workspace: Workspace): Promise<Addresses & { readonly redisVersion: string }> {
  ensureRedis();
  const port = await reservePort();
  const redis = await startRedis(workspace, "redis", { port });
  const sidecar = await startSidecar(workspace, "sidecar", { store: `redis+unix://${redis.address}` });
  await untilServed("sidecar", sidecar.ops);
  return { sidecar: sidecar.address, redis: `127.0.0.1:${port}`, redisVersion: redis.version };
}
