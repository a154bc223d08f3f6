import type { VNode } from "preact";
import { Icon, type IconName } from "./icon.tsx";

export type Tone = "good" | "warn" | "bad" | "info" | "plain";

/** Every state of a record, a delivery, a shard or a lease node. A state always has an icon and a word. */
const STATES: Readonly<Record<string, readonly [label: string, tone: Tone, icon: IconName]>> = {
  IN_PROGRESS: ["In progress", "info", "clock"],
  UNKNOWN: ["Unknown", "warn", "unknown"],
  SUCCEEDED: ["Succeeded", "good", "ok"],
  FAILED: ["Failed", "bad", "failed"],
  RETRYABLE: ["Retryable", "plain", "retry"],
  DEAD_LETTERED: ["Dead-lettered", "bad", "stop"],
  WAITING: ["Waiting", "info", "clock"],
  PARKED: ["Parked", "warn", "pause"],
  DEAD: ["Dead letter", "bad", "stop"],
  STALE: ["Dropped as stale", "warn", "warning"],
  SENT_ANYWAY: ["Stale, sent anyway", "good", "ok"],
  SERVING: ["Serving", "good", "ok"],
  VOTING: ["Voting", "good", "ok"],
  JOINING: ["Joining", "warn", "clock"],
  UNAVAILABLE: ["Unavailable", "bad", "failed"],
  REFUSED: ["Rejected", "bad", "stop"],
};

export const TONE_ICONS = { good: "ok", warn: "warning", bad: "failed", info: "info", plain: "info" } as const;

export function lookOf(state: string): readonly [label: string, tone: Tone, icon: IconName] {
  return STATES[state] ?? [state, "plain", "info"];
}

export function Badge({
  tone,
  icon,
  children,
}: {
  readonly tone: Tone;
  readonly icon?: IconName;
  readonly children: string;
}): VNode {
  return (
    <span class={`badge ${tone}`}>
      <Icon name={icon ?? TONE_ICONS[tone]} />
      {children}
    </span>
  );
}

export function State({ of }: { readonly of: string }): VNode {
  const [label, tone, icon] = lookOf(of);
  return (
    <Badge tone={tone} icon={icon}>
      {label}
    </Badge>
  );
}
