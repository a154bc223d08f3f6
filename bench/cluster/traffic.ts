/** Counts what one sidecar sends to and receives from a cluster while it serves no calls. */
import { setTimeout as pause } from "node:timers/promises";
import type { Redis } from "ioredis";
import type { SuiteDeps } from "../suite.ts";
import { Loader } from "../support/loader.ts";
import { startSidecar, untilServed } from "../support/servers.ts";
import { startCluster, withClients } from "./servers.ts";

/** Time for the probes that follow a connection, ms. */
const SETTLE_MS = 5000;
const MINUTE_MS = 60_000;

interface Counts {
  /** Including the commands that scripts run. */
  readonly commands: number;
  /** In both directions. */
  readonly bytes: number;
}

export interface Traffic extends Counts {
  readonly title: string;
  readonly limit: Partial<Counts>;
}

export async function measureTraffic({ workspace, progress, signal }: SuiteDeps): Promise<Traffic[]> {
  const { store, servers } = await startCluster(workspace, "idle");
  return withClients(servers, async (clients) => {
    const measure = async (title: string, limit: Traffic["limit"], during: () => Promise<unknown>) => {
      progress.show(`cluster: ${title.toLowerCase()}`);
      // Two readings in a row show what a reading itself adds.
      const [first, second] = [await readCounts(clients), await readCounts(clients)];
      await during();
      const last = await readCounts(clients);
      const net = (of: keyof Counts) => last[of] - second[of] - (second[of] - first[of]);
      return { title, limit, commands: net("commands"), bytes: net("bytes") };
    };
    const served = async ({ ops }: { readonly ops: string }) => {
      await untilServed("the sidecar", ops);
      await pause(SETTLE_MS, undefined, { signal });
    };
    const starting = () => startSidecar(workspace, "idle", { store });
    let sidecar!: Awaited<ReturnType<typeof starting>>; // set by the first measurement
    const first = await measure("First start", { commands: 3000, bytes: 4e6 }, async () => {
      sidecar = await starting();
      await served(sidecar);
    });
    // Calls put the namespace into the census, and this sidecar's last write into every lane.
    const loader = await Loader.start(workspace, "idle-caller");
    await loader.prepare("idle", { client: "grpc", address: sidecar.address, calls: "pairs" });
    await loader.burst("idle", { loops: 64, ms: 2000 });
    await served(sidecar);
    const idle = await measure("Idle minute", { commands: 200, bytes: 80e3 }, () =>
      pause(MINUTE_MS, undefined, { signal }),
    );
    const reconnect = await measure("Reconnect to all masters", { bytes: 1e6 }, async () => {
      await Promise.all(clients.map((client) => client.call("client", "kill", "type", "normal")));
      await pause(SETTLE_MS, undefined, { signal });
      await untilServed("the sidecar", sidecar.ops);
    });
    await sidecar.end();
    return [first, idle, reconnect];
  });
}

async function readCounts(clients: readonly Redis[]): Promise<Counts> {
  const infos = await Promise.all(clients.map((client) => client.info("stats")));
  const sum = (field: string) =>
    infos.reduce((total, info) => total + Number(new RegExp(`^${field}:(\\d+)`, "m").exec(info)?.[1]), 0);
  return {
    commands: sum("total_commands_processed"),
    bytes: sum("total_net_input_bytes") + sum("total_net_output_bytes"),
  };
}
