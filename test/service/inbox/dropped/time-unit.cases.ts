/** A sender that omits a fraction of zero. An event's id is its time, in seconds after `START`. */
import { describe, expect, it } from "vitest";
import { eventually } from "../../../support/eventually.ts";
import { HOOK, type InboxLab, type OpenLab } from "../lab.ts";
import { drops, HMAC, PATHS, send, staleKeys } from "./steps.ts";

const START = 1_785_251_360;
const WEBHOOK = { ...HMAC, stream: "json:/s", sequence: "json:/at", order: "newer" };
const QUEUE = { ...HOOK, target: "upstream" };

const at = (lab: InboxLab, id: number) => send(lab, { id, s: "s", at: START + id });
const ids = (lab: InboxLab) => lab.bodies("hook").map((body) => JSON.parse(body).id);

export function timeUnitCases(open: OpenLab): void {
  it.for(
    PATHS.flatMap(([name, path]) =>
      [
        { sent: [5.5, 6, 6.25, 7, 6, 8], delivered: [5.5, 6, 6.25, 7, 8] },
        { sent: [5, 5.5, 6], delivered: [5, 5.5, 6] },
        { sent: [6, 5.5, 6.5], delivered: [6, 6.5] },
        { sent: [5.5, 5, 4, 6], delivered: [5.5, 6] },
        { sent: [5.000125, 5.00025, 5.0002], delivered: [5.000125, 5.00025] },
      ].map((one) => ({ name, path, ...one })),
    ),
  )("$name delivers $delivered of the times $sent, without an alert", async ({ path, sent, delivered }) => {
    const lab = await open({ webhook: { ...WEBHOOK, ...path } });
    for (const id of sent) expect((await at(lab, id).finally(lab.settle)).status).toBe(200);
    expect([ids(lab), await drops(lab)]).toEqual([delivered, 0]);
  });

  describe("whole and fractional times in one queue", () => {
    it.for([
      { queued: [5.5, 6], last: 6 },
      { queued: [2, 3.5, 4], last: 4 },
      { queued: [2.5, 3, 3.5], last: 3.5 },
    ])("end with $last after a pause with $queued, and each is delivered or listed", async ({ queued, last }) => {
      const lab = await open({ webhook: WEBHOOK });
      await lab.call("PauseQueue", QUEUE);
      for (const id of queued) await at(lab, id);
      await lab.call("ResumeQueue", QUEUE);
      await lab.settle();
      expect(ids(lab)).toEqual(ids(lab).toSorted());
      expect(ids(lab).at(-1)).toBe(last);
      expect([...ids(lab), ...(await staleKeys(lab, QUEUE)).map(Number)].toSorted()).toEqual(queued);
    });

    it.for([{ times: [5.5, 6] }, { times: [6, 5.5] }, { times: [6, 6.5] }])(
      "deliver the newer of $times when a failing target recovers",
      async ({ times }) => {
        const lab = await open({ webhook: WEBHOOK, target: { max_attempts: 0 } });
        let failures = 0;
        lab.respond = () => {
          failures++;
          return 503;
        };
        for (const id of times) {
          await at(lab, id);
          const before = failures;
          await eventually(() => expect(failures).toBeGreaterThan(before + 1));
        }
        lab.respond = () => 200;
        await lab.settle();
        expect(ids(lab).at(-1)).toBe(Math.max(...times));
        const { records } = await lab.client().call("AdminService/ListRecords", { namespace: lab.namespace });
        expect(records).toEqual([]);
      },
    );
  });

  it("sends the target a sequence that grows", async () => {
    const targetB = { headers: { "X-Sequence": "event:sequence" } };
    const lab = await open({ webhook: { ...WEBHOOK, targets: ["b"] }, targetB });
    for (const id of [5, 5.5, 6]) await at(lab, id).finally(lab.settle);
    const sequences = lab.accepted.map(({ headers }) => headers["x-sequence"]);
    expect(sequences).toEqual(["1785251365", "1785251365500000000", "1785251366000000000"]);
  });
}
