/** What Redis must confirm before a call is acknowledged: ONCEWARD_DURABILITY. */
export interface Durability {
  /** `replicas`: in the memory of replicas. `synced`: on the disks of the master and of replicas. */
  readonly kind: "none" | "replicas" | "synced";
  readonly replicas: number;
  /** Set if nobody has chosen a value, so that the risk of `none` has not been accepted. */
  readonly isDefault?: true;
}

const NO_DURABILITY: Durability = { kind: "none", replicas: 0 };
export const DEFAULT_DURABILITY: Durability = { ...NO_DURABILITY, isDefault: true };

export function parseDurability(text: string): Durability {
  if (text === "") return DEFAULT_DURABILITY;
  if (text.toLowerCase() === "none") return NO_DURABILITY;
  const [, kind, count] = /^(replicas|synced):\s*(\d{1,2})$/.exec(text.toLowerCase()) ?? [];
  const replicas = Number(count);
  if (kind === "synced") return { kind, replicas };
  if (kind === "replicas") return replicas === 0 ? NO_DURABILITY : { kind, replicas };
  throw new Error("must be none, replicas:N or synced:N, where N is a number of replicas, as in replicas:1");
}

export function formatDurability({ kind, replicas }: Durability): string {
  return kind === "none" ? kind : `${kind}:${replicas}`;
}
