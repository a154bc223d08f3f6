/**
 * Opens the lease store on independent Redis nodes. A node votes, meaning that it counts toward a majority, only while
 * it is known to have its data.
 */
import type { Clock } from "../../base/clock.ts";
import { quorumProblem } from "../../base/lease-nodes.ts";
import type { Random } from "../../base/random.ts";
import type { DurationMs } from "../../base/units.ts";
import type { Logger } from "../../telemetry/logger.ts";
import { type IdempotencyStore, type LeaseStore, StoreOpenError } from "../port.ts";
import { type RedisFiles, secretsFrom } from "../redis-client/files.ts";
import { needlessLogin } from "../redis-client/login.ts";
import { parseRedisUrl } from "../redis-client/url.ts";
import { LeaseNode } from "./node.ts";
import { NodeMonitor } from "./node-monitor.ts";
import { operationMsOf, Quorum } from "./quorum.ts";
import { readNodeScripts } from "./scripts/load.ts";
import { QuorumLeases } from "./store.ts";

/** Lengthens waits, because our clock may run faster than that of a node whose leases must expire first. */
const WAIT_FACTOR = 1.02;

export interface QuorumLeaseOptions {
  /** URLs of independent Redis masters, an odd number up to 7. The same for every sidecar. */
  readonly nodes: readonly string[];
  /** The timeout of one vote on one node. */
  readonly nodeTimeout: DurationMs;
  readonly connectTimeout: DurationMs;
  /** The files with passwords and certificates, if any. */
  readonly files?: RedisFiles;
  /** The maximum length of a lease, and so the minimum wait of a node that lost data. The same for every sidecar. */
  readonly ttlMax: DurationMs;
  /** Keeps tokens at or above the nodes' time in µs, so that they keep increasing even after all data is lost. */
  readonly clockFloor: boolean;
  /** The record store's {@link IdempotencyStore.firstLeases}. */
  readonly firstLeases?: IdempotencyStore["firstLeases"] | undefined;
  /** How long to wait at startup for the nodes to be probed. */
  readonly firstVerifyTimeout: DurationMs;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly random: Random;
  /** Lua in place of `scripts/lib/clock.lua`, for tests that move the nodes' clocks. */
  readonly clockSnippet?: string;
}

/**
 * Opens the lease store on a quorum of nodes. It returns within `firstVerifyTimeout`, whether or not it can serve. A
 * node that is down is not an error, and votes as soon as it may.
 * @throws {StoreOpenError} if the nodes cannot form a quorum, or a password or certificate file is invalid.
 */
export async function openQuorumLeases(options: QuorumLeaseOptions): Promise<LeaseStore> {
  const endpoints = options.nodes.map(parseRedisUrl);
  const fault = quorumProblem(endpoints.map(({ address }) => address));
  if (fault !== undefined) throw new StoreOpenError(fault);
  const { nodeTimeout, ttlMax, clockFloor, random, logger, clock } = options;
  const scripts = readNodeScripts(options.clockSnippet);
  const secrets = options.files && secretsFrom(options.files, logger);
  const onChange = () => monitor.nodeChanged();
  const nodes = endpoints.map((endpoint) => {
    const onNeedlessLogin = needlessLogin(logger, { node: endpoint.address, setting: "ONCEWARD_LEASE_NODES" });
    return new LeaseNode({ ...options, secrets, onNeedlessLogin, endpoint, scripts, onChange });
  });
  const quorum = new Quorum({ nodes, nodeTimeout, clockFloor, random });
  const { majority } = quorum;
  const operationMs = operationMsOf(nodeTimeout);
  const waitMs = Math.ceil(Math.max(ttlMax, operationMs) * WAIT_FACTOR);
  const readMs = operationMs;
  const { firstLeases } = options;
  const rules = { majority, waitMs, clockFloor };
  const monitor: NodeMonitor = new NodeMonitor({ ...rules, nodes, readMs, firstLeases, logger, clock });
  for (const node of nodes) node.open();
  await monitor.settled(options.firstVerifyTimeout);
  return new QuorumLeases({ quorum, monitor, ttlMax });
}
