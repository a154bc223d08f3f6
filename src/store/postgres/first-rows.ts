/**
 * A statement for the first rows of `select` in the order of an index. `select` must return the columns of `order`.
 *
 * Until a table is analyzed, the planner expects fewer rows than a page has, and reads and sorts all the rest for each
 * page. If it cannot see the limit, it plans for a tenth of the rows, and follows the index. The outer limit keeps the
 * estimated cost of a large table low, or the server would compile the statement each time.
 */
export function firstRows(
  select: string,
  { order, limit }: { readonly order: string; readonly limit: string | number },
): string {
  return `SELECT * FROM (${select} ORDER BY ${order} LIMIT (SELECT ${limit}::bigint)) page
    ORDER BY ${order} LIMIT ${limit}`;
}
