/**
 * Every kind of key in the two databases, by its first letter. A copy stops at any other key, so a new kind must be
 * added here, and copied unless it can be computed again.
 */

import { unknownKey } from "../../copy/port.ts";
import { EVERY_KEY } from "../keys.ts";
import type { Database } from "../leveldb/database.ts";
import { kindRange } from "./open.ts";

const KINDS = { records: "beimrsu", inbox: "deikmnpq" } as const;
const NAMES = new Set(["mlayout", "mtoken", "mlosses", "mupgraded", "mformat", "mcopy", "mcopied"]);

/** @throws {CopyError} */
export async function checkKeyKinds(database: Database, which: keyof typeof KINDS, source: string): Promise<void> {
  const lt = Buffer.alloc(256, 0xff);
  for (let gte = EVERY_KEY.gte; ;) {
    const key = (await database.keys({ gte, lt }, 1))[0]?.toString("latin1");
    if (key === undefined) break;
    if (key === "" || !KINDS[which].includes(key.charAt(0))) throw unknownKey(source, key);
    gte = kindRange(key.charAt(0)).lt;
  }
  for await (const keys of database.keyPages(kindRange("m"))) {
    const unknown = keys.map(String).find((name) => !NAMES.has(name));
    if (unknown !== undefined) throw unknownKey(source, unknown);
  }
}
