/** The behavior that every inbox store must have. Each test uses a namespace of its own. */
import { afterAll, beforeAll, describe } from "vitest";
import type { InboxHarness } from "../../support/inbox-harness.ts";
import { TestQueue } from "../../support/inbox-queue.ts";
import { addCases } from "./add.cases.ts";
import { eraseCases } from "./erase.cases.ts";
import { listCases } from "./list.cases.ts";
import { payloadCases } from "./payload.cases.ts";
import { randomCases } from "./random.cases.ts";
import { stepCases } from "./step.cases.ts";
import { trimCases } from "./trim.cases.ts";

export function inboxConformance(name: string, open: () => Promise<InboxHarness>): void {
  describe(`the ${name} inbox`, () => {
    let harness: InboxHarness;
    beforeAll(async () => {
      harness = await open();
    });
    afterAll(() => harness?.close());
    const setUp = () => ({ ...harness, queue: new TestQueue(harness.inbox) });
    for (const cases of [addCases, payloadCases, stepCases, listCases, trimCases, eraseCases, randomCases])
      cases(setUp);
  });
}
