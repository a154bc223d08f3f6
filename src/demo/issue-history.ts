/** The events of an issue and of a pull request, which belong in an order and are sent in another. */
import { randomUUID } from "node:crypto";
import type { FaultName } from "./faults.ts";
import { deliveryOf, type Payload, type Plan, plannedEvent, seeded, shuffled } from "./webhooks.ts";

/** What happens to one issue or pull request, from its beginning to its end. */
export interface IssueHistory {
  /** What people call it. */
  readonly title: string;
  /** First part of its stream's name. */
  readonly slug: string;
  /** Names of its events, in order; one that stands there twice is another payload the second time. */
  readonly events: readonly string[];
  /**
   * Numbers of events that come after all others, as after an outage on their way. The first says what a later one
   * takes back: applied as it comes, it stays. Nothing later repeats the second: skipped for being older, it is lost.
   * So both ways without onceward end wrong, however the others are shuffled.
   */
  readonly late: readonly [takenBack: number, onlyOne: number];
  /** A worker is killed with this number in its hands. */
  readonly killed: { readonly number: number; readonly fault: FaultName };
}

/** The repository whose issues these are. */
export const REPOSITORY = "Codertocat/Hello-World";

export const HISTORIES: readonly IssueHistory[] = [
  {
    title: "issue #1",
    slug: "issue-1",
    events: [
      "issues.opened",
      "issues.labeled",
      "issues.assigned",
      "issues.pinned",
      "issues.locked",
      "issues.unlocked",
      "issues.unassigned",
      "issues.unlabeled",
      "issues.labeled",
      "issues.edited",
      "issues.assigned",
      "issues.unpinned",
      "issues.locked",
      "issues.deleted",
    ],
    late: [8, 12],
    killed: { number: 6, fault: "killed-before" },
  },
  {
    title: "pull request #2",
    slug: "pull-request-2",
    events: [
      "pull_request.opened",
      "pull_request.assigned",
      "pull_request.labeled",
      "pull_request.converted_to_draft",
      "pull_request.locked",
      "pull_request.unlocked",
      "pull_request.ready_for_review",
      "pull_request.unlabeled",
      "pull_request.closed",
      "pull_request.reopened",
      "pull_request.labeled",
      "pull_request.unassigned",
      "pull_request.converted_to_draft",
      "pull_request.ready_for_review",
      "pull_request.assigned",
      "pull_request.closed",
    ],
    late: [10, 6],
    killed: { number: 8, fault: "killed-after" },
  },
];

/** Part of the events that are sent twice. */
const TWICE_SHARE = 0.4;

/** The events of all histories, shuffled. @throws when there are too few payloads of a name. */
export function makeOrderPlan(seed: number, payloads: readonly Payload[]): Plan {
  const random = seeded(seed);
  const left = payloads.filter(({ about }) => about === REPOSITORY);
  // Streams are fresh like ids: in a stream of an earlier demo these numbers would be past.
  const run = randomUUID().slice(0, 8);
  const planned = HISTORIES.flatMap(({ title, slug, events, late, killed }) =>
    events.map((name, before) => {
      const [payload] = left.splice(
        left.findIndex((one) => one.name === name),
        1,
      );
      if (payload?.name !== name) throw new Error(`no payload ${name} left of ${REPOSITORY}`);
      const number = before + 1;
      const fault = number === killed.number ? killed.fault : undefined;
      const event = plannedEvent(payload, fault, { stream: `${slug}-${run}`, title, number });
      return { event, late: late.includes(number) };
    }),
  );
  const deliveries = planned.flatMap(({ event, late }) => {
    const copies = random() < TWICE_SHARE ? [0, 1] : [0];
    return copies.map((copy) => ({ ...deliveryOf(event, copy), late }));
  });
  return { events: planned.map(({ event }) => event), deliveries: shuffled(deliveries, random) };
}
