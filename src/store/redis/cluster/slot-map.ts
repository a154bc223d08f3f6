/** Asks one server which masters hold the cluster's slots. */
import type { HostPort } from "../../../config/redis/seed-url.ts";
import { Connection, refusalIn } from "../../redis-client/connection.ts";
import type { DriverDeps } from "../../redis-client/driver.ts";
import { Refusal } from "../../redis-client/refusal.ts";
import { STORE_SETTING } from "../shards/node.ts";
import { probeFailure } from "../shards/probe.ts";

/** A server as the URL names it, or as the cluster announces it. */
export interface ServerAddress extends HostPort {
  readonly isSeed: boolean;
}

export interface SlotMap {
  /** Undefined if no master has the slot. */
  readonly masterOf: (clusterSlot: number) => ServerAddress | undefined;
  readonly replicas: readonly ServerAddress[];
}

type SlotsReply = ReadonlyArray<
  readonly [first: number, last: number, ...servers: (readonly [host: Buffer | null, port: number])[]]
>;

/** How proxies reject a command that they do not have. */
const NO_SUCH_COMMAND = /unknown (sub)?command|unsupported|not (allowed|supported)/i;

/** @throws {Refusal} with the reason if the server has no usable map. */
export async function readSlotMap(connection: Connection, asked: ServerAddress): Promise<SlotMap> {
  try {
    return parseSlotMap((await connection.send("cluster", "SLOTS")) as SlotsReply, asked); // parsed under `catch`
  } catch (error) {
    if (error instanceof Refusal) throw error;
    const refusal = refusalIn(error);
    if (refusal?.message.includes("cluster support disabled")) throw wrongScheme("a standalone Redis", "redis");
    if (refusal?.code !== "ERR" || !NO_SUCH_COMMAND.test(refusal.message)) {
      const { code, reason } = probeFailure(error);
      throw new Refusal(code, reason || "it has closed the connection");
    }
  }
  const info = String(await connection.send("info", "server").catch(() => ""));
  if (/^(redis|server)_mode:sentinel/m.test(info)) throw wrongScheme("a sentinel", "redis-sentinel");
  return { masterOf: () => asked, replicas: [] }; // a proxy, which routes by itself
}

/** Like {@link readSlotMap}, on a new connection that is closed afterwards. */
export async function fetchSlotMap(
  deps: Omit<DriverDeps, "onReady" | "onDown">,
  asked: ServerAddress,
  signal: AbortSignal,
): Promise<SlotMap> {
  const { promise: connected, resolve: onReady, reject: onDown } = Promise.withResolvers<void>();
  const connection = new Connection({ ...deps, name: deps.endpoint.address, setting: STORE_SETTING, onReady, onDown });
  const abort = () => {
    onDown(new Refusal("", "it is no longer needed"));
    connection.close();
  };
  signal.addEventListener("abort", abort);
  try {
    connection.open();
    await connected;
    return await readSlotMap(connection, asked);
  } finally {
    signal.removeEventListener("abort", abort);
    connection.close();
  }
}

function parseSlotMap(reply: SlotsReply, asked: ServerAddress): SlotMap {
  const ranges = reply.map(([first, last, ...servers]) => {
    const [master, ...replicas] = servers.map(([host, port]) => {
      return { host: String(host ?? "").toLowerCase() || asked.host, port, isSeed: false };
    });
    return { first, last, master, replicas };
  });
  if (ranges.length === 0) {
    throw new Refusal("CLUSTERDOWN", "its cluster has no slots yet: create it with redis-cli --cluster create");
  }
  if (ranges.some(({ master }) => master?.host === "?")) {
    throw new Refusal("ERR", "a master announces no host name: set cluster-announce-hostname on every node");
  }
  return {
    masterOf: (at) => ranges.find(({ first, last }) => first <= at && at <= last)?.master,
    replicas: ranges.flatMap(({ replicas }) => replicas),
  };
}

function wrongScheme(what: string, scheme: string): Refusal {
  const right = `${scheme}:// (with TLS, ${scheme.replace("redis", "rediss")}://)`;
  return new Refusal("ERR", `it is ${what}, not a cluster node: write ${right} in ${STORE_SETTING}`);
}
