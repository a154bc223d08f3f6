import { monotonicMs } from "../../base/clock.ts";
import { sleep } from "../../base/wait.ts";
import type { LossConfirmation } from "../port.ts";
import { awaitsConfirmation } from "./shards/decide-state.ts";
import type { ShardSet } from "./shards/shard-set.ts";

/** A confirmation that is not used expires, so that it cannot apply to a later loss, ms. */
const VALID_MS = 60_000;
const WAIT_MS_MAX = 5000;
const POLL_MS = 50;

export function lossConfirmationOf(shards: ShardSet): LossConfirmation {
  const waiting = () => shards.all.filter(({ monitor }) => awaitsConfirmation(monitor.state.reason));
  return {
    waiting: () => waiting().map(({ name, monitor }) => ({ name, reason: monitor.state.reason })),
    async accept(names) {
      const confirmed = waiting().filter(({ name }) => names.includes(name));
      await Promise.all(
        confirmed.map(({ keys, monitor }) => monitor.connection.send("set", keys.acceptLoss, "yes", "PX", VALID_MS)),
      );
      for (const { monitor } of confirmed) monitor.probe();
      const deadline = monotonicMs() + WAIT_MS_MAX;
      while (confirmed.some(({ monitor }) => !monitor.isServed) && monotonicMs() < deadline) await sleep(POLL_MS);
    },
  };
}
