/** Checks which Redis servers can be lease nodes, both when settings are read and when the nodes are opened. */

/** Most lease nodes. Seven survive the loss of three; more make each lease slower, not safer. */
const LEASE_NODES_MAX = 7;

/**
 * Says why these nodes cannot decide by majority, without quoting them; undefined if they can.
 * @param servers one text for each node, equal for two names of the same server.
 */
export function quorumProblem(servers: readonly string[]): string | undefined {
  const { length } = servers;
  if (length === 0) return "there are no lease nodes";
  if (length > LEASE_NODES_MAX) return `must be at most ${LEASE_NODES_MAX} nodes, not ${length}`;
  if (length % 2 === 0) {
    return (
      `must be an odd number of nodes, not ${length}: the extra node adds no fault tolerance, and a tied vote leaves ` +
      "no client with a majority"
    );
  }
  if (new Set(servers).size === length) return undefined;
  return "two nodes are on the same Redis and would fail together: use separate servers, not databases";
}
