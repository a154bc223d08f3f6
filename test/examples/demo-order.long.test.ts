import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { HISTORIES, makeOrderPlan, REPOSITORY } from "../../src/demo/issue-history.ts";
import { lineOf } from "../../src/demo/ledger.ts";
import { checkMirror, mirrorOf, wrongFields } from "../../src/demo/mirror.ts";
import { loadPayloads, type Webhook } from "../../src/demo/webhooks.ts";
import { type Ended, onceward } from "../cli/process.ts";

/** Starts a dozen processes; on a busy two-core machine that can take a while. */
const ACT_TEST_MS = 120_000;
const SEEDS = Array.from({ length: 50 }, (_, seed) => seed);

const PAYLOADS = loadPayloads();
const PLAN = makeOrderPlan(7, PAYLOADS);
const EVENTS = PLAN.events.map(({ webhook }) => webhook);

function streamOf({ place }: Webhook): string {
  return place?.stream ?? "";
}

function numberOf({ place }: Webhook): number {
  return place?.number ?? 0;
}

/** What a plan sends, in its order: the late ones after all others. */
function arrivals(seed: number): Webhook[] {
  const { deliveries } = makeOrderPlan(seed, PAYLOADS);
  const sent = (late: boolean) => deliveries.filter((one) => one.late === late).map(({ event }) => event.webhook);
  return [...sent(false), ...sent(true)];
}

/** What is left of arrivals when everything is skipped that is not above what came before it. */
function skippingOlder(webhooks: readonly Webhook[]): Webhook[] {
  const noted = new Map<string, number>();
  return webhooks.filter((webhook) => {
    if (numberOf(webhook) <= (noted.get(streamOf(webhook)) ?? 0)) return false;
    noted.set(streamOf(webhook), numberOf(webhook));
    return true;
  });
}

describe("the issue histories of the demo", () => {
  it("are told by real events of one repository, each a payload of its own", () => {
    expect(new Set(EVENTS.map(({ body }) => body)).size).toBe(EVENTS.length);
    expect(EVENTS.map(({ name }) => name)).toEqual(HISTORIES.flatMap(({ events }) => events));
    expect(new Set(EVENTS.map(({ about }) => about))).toEqual(new Set([REPOSITORY]));
  });

  it("are numbered from 1 without a gap, one stream each, and another in every demo", () => {
    const streams = Map.groupBy(EVENTS, streamOf);
    expect([...streams.values()].map((events) => events.map(numberOf))).toEqual(
      HISTORIES.map(({ events }) => events.map((_, before) => before + 1)),
    );
    const again = makeOrderPlan(7, PAYLOADS).events.map(({ webhook }) => streamOf(webhook));
    expect(again.filter((stream) => streams.has(stream))).toEqual([]);
  });
});

describe("the plan of the act about order", () => {
  const namesOf = (seed: number) => arrivals(seed).map(({ name, place }) => `${place?.title} ${name}`);

  it("is the same for the same seed, and another for another", () => {
    expect(namesOf(7)).toEqual(namesOf(7));
    expect(namesOf(8)).not.toEqual(namesOf(7));
  });

  it("sends every event, some twice, and kills a worker in the middle of each history", () => {
    expect(new Set(PLAN.deliveries.map(({ event }) => event)).size).toBe(EVENTS.length);
    expect(PLAN.deliveries.length).toBeGreaterThan(EVENTS.length);
    expect(PLAN.events.flatMap(({ fault }) => fault ?? [])).toEqual(["killed-before", "killed-after"]);
  });

  it("leaves both ways without a sidecar no chance to end right, whatever the seed", () => {
    const right = mirrorOf(EVENTS);
    for (const seed of SEEDS) {
      const arrived = arrivals(seed);
      expect(wrongFields(mirrorOf(arrived), right), `seed ${seed}`).toEqual(
        expect.arrayContaining([
          "pull request #2 reads open, should be closed",
          'label "bug" of issue #1 reads not set, should be set',
        ]),
      );
      expect(wrongFields(mirrorOf(skippingOlder(arrived)), right), `seed ${seed}`).toEqual(
        expect.arrayContaining([
          expect.stringMatching(/^pin of issue #1 reads (nothing|pinned), should be unpinned$/),
          expect.stringMatching(/^lock of pull request #2 reads (nothing|locked), should be unlocked$/),
        ]),
      );
    }
  });
});

describe("reading the mirror's log", () => {
  const textOf = (webhooks: readonly Webhook[]) => webhooks.map((webhook) => lineOf(webhook, 1)).join("");

  it("finds nothing wrong where all was applied in order, the histories mixed", () => {
    const mixed = EVENTS.toSorted((a, b) => numberOf(a) - numberOf(b));
    const text = mixed.map((event, index) => lineOf(event, 1, BigInt(index + 1))).join("");
    expect(checkMirror(text, EVENTS)).toEqual({ overtaken: 0, tokensNotRisen: 0, fields: 11, wrong: [] });
  });

  it("finds an event that came after a later one, and what it left behind", () => {
    const isReopened = ({ name }: Webhook) => name === "pull_request.reopened";
    const text = textOf(EVENTS.toSorted((a, b) => Number(isReopened(a)) - Number(isReopened(b))));
    expect(checkMirror(text, EVENTS)).toMatchObject({
      overtaken: 1,
      wrong: ["pull request #2 reads open, should be closed"],
    });
  });

  it("finds a token that does not rise, and fields that nobody has written", () => {
    const [first, second] = EVENTS;
    if (first === undefined || second === undefined) throw new Error("no events");
    const text = lineOf(first, 1, 9007199254740993n) + lineOf(second, 1, 9007199254740992n);
    const check = checkMirror(text, EVENTS);
    expect(check).toMatchObject({ overtaken: 0, tokensNotRisen: 1 });
    expect(check.wrong).toContain("pull request #2 reads nothing, should be closed");
  });
});

describe("onceward demo --act order", () => {
  let folder: string;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), "onceward-demo-order-"));
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  const act = (...args: readonly string[]) =>
    onceward(["demo", "--act", "order", ...args], { env: { TMPDIR: folder } });
  // biome-ignore lint/suspicious/noExplicitAny: what a command printed has no type; every test compares what it reads.
  const asJson = ({ stdout }: Ended): any => JSON.parse(stdout);

  it(
    "applies shuffled events in order, past two killed clients, where both other ways end wrong",
    async () => {
      const ended = await act("--seed", "7", "--clients", "3", "--json");
      expect(ended).toMatchObject({ code: 0, stderr: "" });
      const { order, runs } = asJson(ended);
      expect(runs).toBeUndefined();
      const { "as-they-come": asTheyCome, "skip-older": skipOlder, "in-order": inOrder } = order.runs;

      expect(inOrder.problems).toEqual([]);
      expect(inOrder.file).toMatchObject({ effects: 30, once: 30, moreThanOnce: 0, never: 0 });
      expect(inOrder.mirror).toEqual({ overtaken: 0, tokensNotRisen: 0, fields: 11, wrong: [] });
      expect(inOrder.faults).toEqual({ "killed-before": 1, "killed-after": 1 });
      // A busy machine may take more attempts for longer than their lease.
      expect(inOrder.counts["taken-over"]).toBeGreaterThanOrEqual(2);
      expect(inOrder.counts.gap).toBeGreaterThan(0);
      expect(inOrder.counts.replayed).toBeGreaterThan(0);

      expect(asTheyCome.mirror.overtaken).toBeGreaterThan(0);
      expect(asTheyCome.mirror.wrong).toContain("pull request #2 reads open, should be closed");
      expect(skipOlder.file.never).toBeGreaterThanOrEqual(4);
      expect(skipOlder.mirror.wrong.join()).toContain("pin of issue #1");
      expect(readdirSync(folder)).toEqual([]);
    },
    ACT_TEST_MS,
  );

  it(
    "lets the late events out last, so that the failure of the other ways is no luck",
    async () => {
      const ended = await act("--seed", "8", "--clients", "3", "--json", "--keep");
      const log = readFileSync(join(asJson(ended).folder, "as-they-come", "effects.log"), "utf8");
      const names = log
        .trimEnd()
        .split("\n")
        .map((line) => line.split(" ")[1]);
      const late = HISTORIES.flatMap(({ events, late }) => late.map((number) => events[number - 1]));
      const isLate = names.map((name) => late.includes(name));
      expect(isLate.slice(isLate.indexOf(true))).not.toContain(false);
      expect(new Set(names.slice(isLate.indexOf(true))).size).toBe(late.length);
      for (const kept of readdirSync(folder)) rmSync(join(folder, kept), { recursive: true });
    },
    ACT_TEST_MS,
  );

  it(
    "tells what happened to the killed clients' events, and closes with its own verdict alone",
    async () => {
      const { code, stdout } = await act("--clients", "3");
      expect(code).toBe(0);
      expect(stdout).toMatch(/^ {4}issues\.unlocked, number 6 of issue #1: .*killed before the effect .*took over/m);
      expect(stdout).toMatch(/^ {2}out of order \(GAP\), requeued +– +– +\d+$/m);
      expect(stdout).toContain("With onceward the 30 shuffled events were applied in order, each exactly once.");
      expect(stdout).toMatch(/^ {2}"arrival order" applied \d+ after a later one .*#2 reads open, should be closed/m);
      expect(stdout).not.toContain("had its effect exactly once");
    },
    ACT_TEST_MS,
  );
});
