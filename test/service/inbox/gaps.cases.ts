import { describe, expect, it } from "vitest";
import { allPages, keys, type OpenLab, ORDERS, POLL } from "./lab.ts";

const NEXT = { topic: { order: "next" } };

export function gapCases(open: OpenLab): void {
  describe("ListGaps", () => {
    it("lists missing ranges and dead letters after the stream's position", async () => {
      const lab = await open(NEXT);
      lab.respond = ({ body }) => (String(body) === "d2" ? 500 : 200);
      for (const sequence of [1, 2, 3, 5, 9]) await lab.enqueue(`d${sequence}`, "dead", sequence);
      for (const sequence of [1, 2]) await lab.enqueue(`h${sequence}`, "healthy", sequence);
      await lab.enqueue("l4", "late", 4);
      await lab.settle({ dead: 1, parked: 2, waiting: 2 });
      const gaps = async (filter = {}) => {
        const pages = await allPages((pageToken) => lab.call("ListGaps", { ...ORDERS, ...filter, pageToken }));
        return pages.flatMap((page) => page.gaps).sort((a, b) => a.stream.localeCompare(b.stream));
      };
      const missing = [
        { from: "4", to: "4" },
        { from: "6", to: "8" },
      ];
      const all = [
        { stream: "dead", last: "1", dead: ["2"], missing, recordStream: "#a orders dead" },
        { stream: "late", dead: [], missing: [{ from: "1", to: "3" }] },
      ];
      expect(await gaps()).toMatchObject(all);
      expect(await gaps({ pageSize: 1 })).toMatchObject(all);
      expect((await lab.call("ListGaps", { ...ORDERS, pageSize: 1 })).gaps).toHaveLength(1);
      expect(await gaps({ stream: "late" })).toMatchObject(all.slice(1));
      expect(await gaps({ key: "d9" })).toMatchObject([{ dead: [], missing: missing.slice(1) }]);
    });

    it("reports each gap of a stream that spans several pages once", async () => {
      const lab = await open(NEXT);
      const sequences = keys(1100).map((_, index) => 2 + index + Math.floor(index / 250));
      await Promise.all(sequences.map((sequence) => lab.enqueue(`e${sequence}`, "s", sequence)));
      const pages = await allPages((pageToken) => lab.call("ListGaps", { ...ORDERS, pageToken }));
      const missing = pages.flatMap(({ gaps }) => gaps.flatMap((gap) => gap.missing));
      expect(pages.length).toBeGreaterThan(2);
      expect(missing).toEqual(["1", "252", "503", "754", "1005"].map((from) => ({ from, to: from })));
      const found = await allPages((pageToken) => lab.call("GetEvent", { source: "orders", key: "e1105", pageToken }));
      expect(found.map(({ event }) => event?.sequence)).toEqual([undefined, "1105"]);
    });

    it("finds none in a stream that does not wait for missing events", async () => {
      const lab = await open({ topic: { order: "newer" } });
      lab.respond = () => 500;
      await Promise.all([lab.enqueue("e5", "s", 5), lab.enqueue("e9", "s", 9), lab.enqueue("plain")]);
      await expect
        .poll(async () => Number((await lab.call("ListQueues", {})).queues[0]?.dead), POLL)
        .toBeGreaterThan(1);
      expect((await lab.call("ListGaps", ORDERS)).gaps).toEqual([]);
    });
  });
}
