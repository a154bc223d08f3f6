import { quorumProblem } from "../base/lease-nodes.ts";
import { redisUrl, withoutCredentials } from "./store-setting.ts";

/** Port of a Redis whose URL names none. */
const REDIS_PORT = 6379;

/**
 * Reads ONCEWARD_LEASE_NODES; empty for none. The error explains the mistake but quotes nothing, because a part of a
 * password may stand where a comma is missing.
 */
export function parseLeaseNodes(text: string): readonly string[] {
  if (text.trim() === "") return [];
  const nodes = text.split(",").map((part, index) => {
    try {
      return redisUrl(part.trim());
    } catch (error) {
      throw new Error(`node ${index + 1}: ${error instanceof Error ? error.message : "cannot be read"}`);
    }
  });
  const problem = quorumProblem(nodes.map(serverOf));
  if (problem !== undefined) throw new Error(problem);
  return nodes;
}

/** Identifies the server that a URL leads to, whatever the database and the spelling. */
function serverOf(text: string): string {
  const { protocol, hostname, port, pathname } = new URL(text);
  return protocol === "redis+unix:" ? pathname : `${hostname}:${Number(port || REDIS_PORT)}`;
}

/** The same text for the same servers and databases, whatever their order, spelling and login. */
export function nameLeaseNodes(nodes: readonly string[]): string {
  const names = nodes.map((text) => {
    const { protocol, pathname, searchParams } = new URL(text);
    const isSocket = protocol === "redis+unix:";
    const db = Number(isSocket ? searchParams.get("db") : pathname.slice(1));
    return (isSocket ? pathname : serverOf(text).toLowerCase()) + (db === 0 ? "" : `/${db}`);
  });
  return names.sort().join();
}

/** Formats the setting without credentials, for people and logs. */
export function describeLeaseNodes(nodes: readonly string[]): string {
  return nodes.map(withoutCredentials).join(",");
}
