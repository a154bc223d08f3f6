import { enqueueCases } from "./enqueue.cases.ts";
import { gapCases } from "./gaps.cases.ts";
import { onBothStores } from "./lab.ts";
import { listCases } from "./list.cases.ts";
import { repairCases } from "./repair.cases.ts";
import { replayCases } from "./replay.cases.ts";
import { responseCases } from "./responses.cases.ts";
import { webhookCases } from "./webhooks.cases.ts";

onBothStores("InboxService", (open) => {
  for (const cases of [enqueueCases, listCases, gapCases, repairCases, replayCases, responseCases, webhookCases])
    cases(open);
});
