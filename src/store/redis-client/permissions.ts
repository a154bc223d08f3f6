/** Checks the Redis user's ACL, so that a missing permission shows before a call needs it. */
import { OncewardError } from "../../base/errors.ts";
import { type Connection, refusalIn } from "./connection.ts";
import { lackingPermission } from "./refusal.ts";

/** For each command, the arguments after the key with which it changes nothing. Redis checks the ACL first. */
const HARMLESS_ARGUMENTS = {
  get: [],
  mget: [],
  getrange: [0, 0],
  set: ["", "XX"],
  setrange: [0, ""],
  del: [],
  pexpire: [1],
  pexpireat: [1],
  persist: [],
  pttl: [],
  hget: [""],
  hdel: [""],
  hrandfield: [],
  hgetall: [],
  hmget: [""],
  // HSET always writes, so this has a field without a value, which Redis rejects.
  hset: ["", "", ""],
  zadd: ["XX", 0, ""],
  zcard: [],
  zscore: [""],
  zrem: [""],
  zrange: [0, 0],
  zrangebylex: ["+", "-"],
  zrangebyscore: [1, 0],
} as const;

export interface Permission {
  /** The key pattern as it is written in the documented ACL. */
  readonly pattern: string;
  /** A key that matches the pattern. It must never exist if the commands include SET, DEL or an expiry. */
  readonly key: string;
  readonly commands: readonly (keyof typeof HARMLESS_ARGUMENTS)[];
}

/**
 * Waits for a probe, then checks permissions. `denied` names those that are missing.
 * @throws if the probe fails: `denied` if that explains it, otherwise the probe's own error.
 */
export async function checkPermissions<Probe>(
  connection: Connection,
  needed: readonly Permission[],
  probing: Promise<Probe>,
): Promise<{ readonly probe: Probe; readonly denied: OncewardError | undefined }> {
  const [probed] = await Promise.allSettled([probing]);
  if (probed.status === "rejected" && refusalIn(probed.reason)?.code !== "NOPERM") throw probed.reason;
  const described = await Promise.all(needed.map((one) => describeDenied(connection, one)));
  const missing = [...new Set(described)].filter(Boolean).join(", ");
  const cause = lackingPermission(missing);
  const denied = missing === "" ? undefined : new OncewardError("STORE_UNAVAILABLE", cause.message, { cause });
  if (probed.status === "rejected") throw denied ?? probed.reason;
  return { probe: probed.value, denied };
}

/** Empty if nothing is denied. Other errors, such as a timeout, are ignored. */
async function describeDenied(connection: Connection, { pattern, key, commands }: Permission) {
  const results = await Promise.allSettled(
    commands.map((name) => connection.send(name, key, ...HARMLESS_ARGUMENTS[name])),
  );
  const denied = commands.filter((_, n) => {
    const result = results[n];
    return result?.status === "rejected" && refusalIn(result.reason)?.code === "NOPERM";
  });
  if (denied.length === 0) return "";
  return denied.length === commands.length ? pattern : `${denied.map((name) => `+${name}`).join(" ")} on ${pattern}`;
}
