/** Adds and completes events in an embedded inbox until it is killed, and prints each acknowledged change. */
import { writeSync } from "node:fs";
import { systemClock } from "../../src/base/clock.ts";
import { openEmbeddedStore } from "../../src/store/embedded/open.ts";
import { silentLogger } from "../../src/telemetry/logger.ts";
import { bodyOf, nameOf, TestQueue } from "./inbox-queue.ts";

const [directory = "", round = ""] = process.argv.slice(2);
const inbox = { readFreeBytes: () => Infinity };
const store = await openEmbeddedStore({ directory, clock: systemClock, logger: silentLogger, strict: true, inbox });
const queue = new TestQueue(await store.inbox.open(), { namespace: "crash" });

async function addForever(caller: string): Promise<void> {
  for (let n = 0; ; n++) {
    const key = `${caller}-${round}-${n}`;
    await queue.add(key, { body: bodyOf(key), stream: caller, targets: ["main", "audit"] });
    writeSync(1, `accepted ${key} .\n`);
    const [claim] = (await queue.step({ count: 1 })).claims;
    if (claim === undefined) continue;
    await queue.report("done", nameOf(claim));
    writeSync(1, `done ${nameOf(claim)} .\n`);
  }
}

await Promise.all(["a", "b", "c", "large"].map(addForever));
