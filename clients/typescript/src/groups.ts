import type { Messages } from "./gen/messages.ts";

type Group = Messages["RecordGroup"];

const EXAMPLES_MAX = 3;

/** Reads all pages of GroupRecords and adds up their groups. The largest group comes first. */
export async function readGroups(
  readPage: (pageToken: string) => Promise<Messages["GroupRecordsResponse"]>,
): Promise<Group[]> {
  const groups = new Map<string, Group>();
  let pageToken = "";
  do {
    const page = await readPage(pageToken);
    for (const group of page.groups) {
      const before = groups.get(group.id);
      groups.set(group.id, before === undefined ? group : merged(before, group));
    }
    pageToken = page.nextPageToken;
  } while (pageToken !== "");
  return [...groups.values()].sort((a, b) => Number(b.count) - Number(a.count));
}

function merged(a: Group, b: Group): Group {
  const states = new Map(a.states.map((one) => [one.state, one]));
  for (const one of b.states) states.set(one.state, { ...one, count: sum(one.count, states.get(one.state)?.count) });
  return {
    ...a,
    count: sum(a.count, b.count),
    states: [...states.values()],
    firstAt: Date.parse(a.firstAt ?? "") <= Date.parse(b.firstAt ?? "") ? a.firstAt : b.firstAt,
    lastAt: Date.parse(a.lastAt ?? "") >= Date.parse(b.lastAt ?? "") ? a.lastAt : b.lastAt,
    examples: [...a.examples, ...b.examples].slice(0, EXAMPLES_MAX),
  };
}

function sum(a: Group["count"], b = "0"): Group["count"] {
  return String(Number(a) + Number(b)) as Group["count"]; // counts of records are far below 2^53
}
