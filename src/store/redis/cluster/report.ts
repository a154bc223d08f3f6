/** Merges what many lanes report alike, so that operators see one line per master or problem instead of 64. */
import { earliestOf, latestOf } from "../../../base/units.ts";
import { runAfter } from "../../../base/wait.ts";
import type { Logger } from "../../../telemetry/logger.ts";
import type { GapWindow, ShardStatus, Warning } from "../../port.ts";
import { formatLanes, LANES } from "./lanes.ts";

const LANE_NAME = /(?:shard )?lane-(\d\d)/;
/** How long a log line waits for equal lines of other lanes, ms. */
const LOG_MERGE_MS = 200;

/** Names the lanes that the texts name. */
function lanesIn(texts: readonly string[]): string {
  const indexes = [...new Set(texts.map((text) => Number(LANE_NAME.exec(text)?.[1])))].sort((a, b) => a - b);
  return `${indexes.length === 1 ? "lane" : "lanes"} ${formatLanes(indexes)}`;
}

/** `lanes` are in the order of {@link LANES}. A master counts as serving only if all its lanes do. */
export function statusByMaster(lanes: readonly ShardStatus[]): ShardStatus[] {
  return [...Map.groupBy(lanes, ({ address }) => address)].map(([address, own]) => {
    const failing = own.filter(({ state }) => state !== "serving");
    const reasons = [...Map.groupBy(failing, ({ reason }) => reason)].map(([reason, alike]) =>
      alike.length === own.length ? reason : `${lanesIn(alike.map(({ name }) => name))}: ${reason}`,
    );
    const { state = "serving" } = failing.find((lane) => lane.state === "refused") ?? failing[0] ?? {};
    const removed = own.find((lane) => lane.state === "serving")?.removed;
    return {
      name: address,
      address,
      state,
      reason: reasons.join("; "),
      slots: own.reduce((sum, { slots }) => sum + slots, 0),
      lanes: formatLanes(own.map(({ name }) => LANES.findIndex((lane) => lane.name === name))),
      ...(removed && { removed }),
    };
  });
}

export function mergeWarnings(warnings: readonly Warning[]): Warning[] {
  const groups = Map.groupBy(warnings, ({ code, message }) => `${code} ${message.replace(LANE_NAME, "")}`);
  return [...groups.values()].map((alike) => {
    const first = alike.reduce((a, b) => (b.since < a.since ? b : a));
    return { ...first, message: first.message.replace(LANE_NAME, lanesIn(alike.map(({ message }) => message))) };
  });
}

/** Windows that overlap become one window over all their lanes. */
export function mergeGaps(gaps: readonly GapWindow[]): GapWindow[] {
  const merged: { lanes: string[]; from: GapWindow["from"]; to: GapWindow["to"] }[] = [];
  // A window of unknown start overlaps all earlier ones, which would lose their own start.
  const isUnknown = ({ from }: Pick<GapWindow, "from">) => from === 0;
  for (const gap of gaps.toSorted((a, b) => a.from - b.from || a.to - b.to)) {
    const last = merged.at(-1);
    if (last === undefined || gap.from > last.to || isUnknown(gap) !== isUnknown(last)) {
      merged.push({ lanes: [gap.shard], from: gap.from, to: gap.to });
    } else {
      last.lanes.push(gap.shard);
      [last.from, last.to] = [earliestOf(last.from, gap.from), latestOf(last.to, gap.to)];
    }
  }
  return merged.map(({ lanes, from, to }) => ({ shard: lanesIn(lanes), from, to }));
}

type Level = keyof Logger;

interface Line {
  readonly level: Level;
  readonly fields: object;
  readonly message: string;
  readonly lanes: string[];
}

/** A logger for lanes: it writes lines that differ only in their `shard` as one. */
export class LaneLog {
  readonly logger: Logger;
  readonly #target: Logger;
  readonly #pending = new Map<string, Line>();
  #cancelTimer = () => {};

  constructor(target: Logger) {
    this.#target = target;
    const merging = (level: Level) => (fields: object, message: string) => this.#add(level, fields, message);
    const logger = { debug: merging("debug"), info: merging("info"), warn: merging("warn"), error: merging("error") };
    this.logger = logger as Logger; // shards always log fields and a message
  }

  flush(): void {
    this.#cancelTimer();
    for (const { level, fields, message, lanes } of this.#pending.values()) {
      const shard = lanesIn(lanes);
      this.#target[level]({ shard, ...fields }, message.replace(LANE_NAME, shard));
    }
    this.#pending.clear();
  }

  #add(level: Level, { shard = "", ...fields }: { readonly shard?: string }, message: string): void {
    if (!LANE_NAME.test(shard)) {
      this.#target[level](fields, message);
      return;
    }
    const key = JSON.stringify([level, fields, message.replace(LANE_NAME, "")]);
    // Lines are written in the order of their first lane, which must not reorder the lines of any other lane.
    const pending = [...this.#pending];
    const at = pending.findIndex(([one]) => one === key);
    if (at >= 0 && pending.slice(at).some(([, { lanes }]) => lanes.includes(shard))) this.flush();
    if (this.#pending.size === 0) this.#cancelTimer = runAfter(LOG_MERGE_MS, () => this.flush());
    const line: Line = this.#pending.get(key) ?? { level, fields, message, lanes: [] };
    line.lanes.push(shard);
    this.#pending.set(key, line);
  }
}
