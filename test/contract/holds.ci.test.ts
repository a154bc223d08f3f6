/** The holds and dead letters of every release outlast the 30 days with which that release stored them. */

import { describe, expect, it, onTestFinished } from "vitest";
import { parseStore } from "../../src/config/store-setting.ts";
import { hadExpiry } from "../../src/domain/keep.ts";
import { recheck } from "../../src/proxy/inbox/recheck.ts";
import type { DispatchContext, Route } from "../../src/proxy/inbox/request.ts";
import { RUNNING_MS } from "../../src/store/port.ts";
import { runCensus } from "../support/census.ts";
import { DAY, HOUR, SECOND } from "../support/commands.ts";
import { SOON } from "../support/redis-lab.ts";
import { serviceOver } from "../support/service.ts";
import { freshFolder } from "../support/sidecar.ts";
import { narrow } from "../support/subject.ts";
import { hasTool } from "../support/tools.ts";
import { copyInto, restoreBackup, saveBackup } from "./backup.ts";
import { buildIn, type Serving } from "./builds.ts";
import { addressOf, FINGERPRINT } from "./lives.ts";
import { PLACES, type PlaceName } from "./places.ts";
import { LATEST_RELEASE, RELEASES } from "./releases.ts";
import { namespace, queuesOf, SOURCES, targetOf, WHO, withShop } from "./shop.ts";
import { FROM_US } from "./stored.ts";
import { ROOT, treeOf } from "./tree.ts";

const today = await buildIn(ROOT);
const tree = treeOf(LATEST_RELEASE);
const STORES = (Object.keys(PLACES) as PlaceName[]).filter((name) => name !== "postgres" || hasTool("postgres"));
const RECORDED = RELEASES.at(-1) ?? expect.unreachable();
const UNRESOLVED = ["held", "lapsed", "dead-lettered"];
const DAY_US = DAY * 1000;

async function newPlace(name: PlaceName) {
  const place = await PLACES[name]();
  onTestFinished(place.remove);
  return place;
}

async function serving(opening: Promise<Serving>): Promise<Serving> {
  const opened = await opening;
  onTestFinished(opened.stop);
  return opened;
}

/**
 * The census of a new sidecar that gets no call. It has to find `others` in the store's list of namespaces. Most
 * recordings ended before their sidecar had added `default` to that list.
 */
const census = ({ store }: Serving, ...others: string[]) =>
  runCensus(serviceOver(store, { namespaces: { default: {} } }), ["default", ...others]);

async function retries({ client }: Serving, keys: readonly string[]) {
  const retry = (key: string) =>
    client.begin({ address: addressOf(key), fingerprint: FINGERPRINT, lapsePolicy: "HOLD" });
  return (await Promise.all(keys.map(retry))).map(({ outcome }) => outcome);
}

async function expectHeld(sidecar: Serving, keys = UNRESOLVED): Promise<void> {
  expect(await retries(sidecar, keys)).toEqual(keys.map(() => "UNRESOLVED"));
}

/** The inbox sends no dead letter by itself, and sends each once when it is redriven. */
function expectDeadLetters(sidecar: Serving, hasRecords = true): Promise<void> {
  return withShop(sidecar, async (shop) => {
    const sent = () => shop.received.filter(({ id }) => id === "dead").map(({ source }) => source);
    const expectQueues = (counts: object) =>
      expect.poll(() => queuesOf(shop), SOON).toMatchObject(SOURCES.map(() => counts));
    await shop.deliver();
    await expectQueues({ waiting: "0", dead: "1" });
    expect(sent()).toEqual([]);
    for (const source of SOURCES) {
      const queue = { namespace, source, target: targetOf(source) };
      const { targets } = await shop.call("InboxService/GetEvent", { namespace, source, key: "dead", stream: "dead" });
      expect(targets).toMatchObject([{ record: hasRecords ? { state: "DEAD_LETTERED" } : undefined }]);
      await shop.call("InboxService/Redrive", { ...queue, ...WHO, allowOld: true });
    }
    await expectQueues({ waiting: "0", dead: "0" });
    expect(sent().toSorted()).toEqual(SOURCES.toSorted());
  });
}

describe.each(RELEASES)("the holds of $version", ({ folder, format, stored }) => {
  it("outlast day 400 if the upgrade comes an hour before they expire", async () => {
    const place = await newPlace("embedded");
    await place.load(folder);
    const sidecar = await serving(place.serve(today, stored.nowUs + 30 * DAY_US - HOUR * 1000));
    await census(sidecar);
    await sidecar.pass(370 * DAY);
    await expectHeld(sidecar);
  });

  // The releases before format 2 had no backups.
  if (format === 1) return;
  it("are restored from a backup on day 400", async () => {
    const place = await newPlace("embedded");
    const nowUs = stored.nowUs + 400 * DAY_US;
    await restoreBackup({ folder, url: place.url, nowUs });
    const sidecar = await serving(place.serve(today, nowUs));
    await expectHeld(sidecar);
    expect(await retries(sidecar, ["retryable", "released"])).toEqual(["STARTED", "STARTED"]);
  });
});

it("the recorded dead letters wait for a redrive if their records have expired before the upgrade", async () => {
  const place = await newPlace("embedded");
  await place.load(RECORDED.folder);
  const sidecar = await serving(place.serve(today, RECORDED.stored.nowUs + 31 * DAY_US));
  const deps: DispatchContext["deps"] = serviceOver(sidecar.store);
  const context = { deps, inbox: await sidecar.store.inbox.open() } as DispatchContext;
  for (const source of SOURCES) {
    const queue = { namespace, source, target: targetOf(source) };
    await recheck(context, { queue } as Route, { set: "dead", size: 1, cursor: "" });
  }
  await expectDeadLetters(sidecar, false);
});

describe.each(STORES)("on the %s store", (name) => {
  it("the recorded holds and inbox dead letters outlast day 31 and day 400", async () => {
    const place = await newPlace(name);
    await place.load(RECORDED.folder);
    const sidecar = await serving(place.serve(today, RECORDED.stored.nowUs + RUNNING_MS * 1000));
    await census(sidecar, namespace);
    for (const days of [31, 369]) {
      await sidecar.pass(days * DAY);
      await expectHeld(sidecar);
    }
    await expectDeadLetters(sidecar);
  });

  it.each(["restored", "merged"])("they are %s from a backup after their 30 days", async (how) => {
    const place = await newPlace(name);
    const nowUs = Math.max(Date.now() * 1000, RECORDED.stored.nowUs + 45 * DAY_US);
    if (how === "merged") await (await place.serve(today, nowUs)).stop();
    else await place.prepare?.();
    await restoreBackup({ folder: RECORDED.folder, url: place.url, nowUs }, how === "merged");
    const sidecar = await serving(place.serve(today, nowUs));
    const held = await sidecar.store.get(addressOf("held"));
    expect(hadExpiry(narrow("found", held).record)).toBe(true);
    await sidecar.pass(400 * DAY);
    await expectHeld(sidecar);
    await expectDeadLetters(sidecar);
  });

  it("they are copied from a stopped store after their 30 days", async () => {
    const [from, to] = [await newPlace("embedded"), await newPlace(name)];
    await from.load(RECORDED.folder);
    await to.prepare?.();
    const nowUs = Math.max(Date.now() * 1000, RECORDED.stored.nowUs + 45 * DAY_US);
    await copyInto(parseStore(from.url), { url: to.url, nowUs }, false);
    const sidecar = await serving(to.serve(today, nowUs));
    await sidecar.pass(400 * DAY);
    await expectHeld(sidecar);
  });
});

describe.skipIf(tree === undefined)(`beside ${LATEST_RELEASE.version}`, async () => {
  const released = await buildIn(tree?.path ?? ROOT);
  const start = async ({ client }: Serving, key: string) => {
    const address = addressOf(key);
    const { attempt } = await client.begin({ address, fingerprint: FINGERPRINT, lapsePolicy: "HOLD", leaseMs: SECOND });
    return { address, fencingToken: attempt?.fencingToken ?? 0 };
  };

  it.each(STORES.filter((name) => name !== "embedded"))(
    "on the %s store, a date that the release has set is removed again, and the release keeps the holds",
    async (name) => {
      const place = await newPlace(name);
      const [older, newer] = [
        await serving(place.serve(released, FROM_US)),
        await serving(place.serve(today, FROM_US)),
      ];
      const pass = async (ms: number) => {
        for (const sidecar of [older, newer]) await sidecar.pass(ms);
      };
      const renewed = await start(newer, "renewed");
      const renewedLate = await start(older, "renewed late");
      await Promise.all([start(newer, "new"), start(newer, "dead"), start(older, "old")]);
      await older.client.renew(renewed);
      await pass(HOUR);
      await census(newer);
      expect(await older.client.renew(renewedLate)).toMatchObject({ outcome: "RENEWED" });
      const dead = await older.client.begin({ address: addressOf("dead"), maxAttempts: 1 });
      expect(dead.record).toMatchObject({ state: "DEAD_LETTERED" });
      await pass(HOUR);
      await census(newer);
      await pass(400 * DAY);
      for (const sidecar of [older, newer])
        await expectHeld(sidecar, ["new", "old", "renewed", "renewed late", "dead"]);
    },
  );

  it("a hold survives a rollback, the release's sweep and its backup", async () => {
    const [place, target, backups] = [await newPlace("embedded"), await newPlace("embedded"), freshFolder()];
    onTestFinished(backups.remove);
    const newer = await place.serve(today, FROM_US);
    await start(newer, "held");
    await newer.stop();
    const nowUs = FROM_US + 400 * DAY_US;
    await place.compact?.(released, nowUs, addressOf("held"));
    await saveBackup(released, { folder: backups.path, url: place.url, nowUs });
    await restoreBackup({ folder: backups.path, url: target.url, nowUs });
    await expectHeld(await serving(place.serve(released, nowUs)), ["held"]);
    await expectHeld(await serving(target.serve(today, nowUs)), ["held"]);
  });
});
