import type { SeedUrl } from "../../../config/redis/seed-url.ts";
import type { Warning } from "../../port.ts";
import { seedEndpoint } from "../../redis-client/url.ts";
import type { ShardPeers } from "../shards/decide-state.ts";
import { RedisNode } from "../shards/node.ts";
import type { Shard } from "../shards/shard.ts";
import type { Cluster, ShardSetDeps, ShardsReport } from "../shards/shard-set.ts";
import { Lane } from "./lane.ts";
import { LANE_TABLE, LANES, MARKER_TABLE } from "./lanes.ts";
import { FULL_COVERAGE } from "./master.ts";
import { LaneLog, mergeGaps, mergeWarnings, statusByMaster } from "./report.ts";
import { Router } from "./router.ts";

/** The lanes of a Redis Cluster, and their routing. */
export class RedisCluster implements Cluster {
  readonly table = LANE_TABLE;
  readonly shards: readonly Shard[];
  readonly #lanes: readonly Lane[];
  readonly #router: Router;
  readonly #log: LaneLog;
  /** The server of lanes whose master is not known yet. It is never connected. */
  readonly #nowhere: RedisNode;

  constructor(url: SeedUrl, deps: ShardSetDeps, peers: ShardPeers) {
    const router = new Router({ ...deps, url });
    const endpoint = seedEndpoint(url, url.seeds[0]);
    this.#router = router;
    this.#log = new LaneLog(deps.logger);
    this.#nowhere = new RedisNode({ ...deps, name: endpoint.address, endpoint, subscriber: router.subscriber });
    const common = {
      ...deps,
      peers,
      table: MARKER_TABLE,
      node: this.#nowhere,
      logger: this.#log.logger,
      isMasterRun: (runId: string) => router.masters.some((master) => master.runId === runId),
    };
    this.#lanes = LANES.map((place) => new Lane({ ...common, place }));
    this.shards = this.#lanes.map(({ shard }) => shard);
  }

  open(): void {
    this.#router.open(this.#lanes);
  }

  merge({ shards, warnings, gaps }: ShardsReport): ShardsReport {
    return {
      shards: statusByMaster(shards),
      warnings: [...mergeWarnings(warnings), ...this.#coverageWarnings()],
      gaps: mergeGaps(gaps),
    };
  }

  close(): void {
    this.#router.close();
    this.#nowhere.close();
    for (const lane of this.#lanes) lane.release();
    this.#log.flush();
  }

  #coverageWarnings(): Warning[] {
    const since = this.#lanes.find(({ master }) => master?.fullCoverageSince !== undefined)?.master?.fullCoverageSince;
    return since === undefined ? [] : [{ ...FULL_COVERAGE, since }];
  }
}
