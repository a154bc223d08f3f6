/** The procedures of docs/reference/encryption.md. */
import { Redis } from "ioredis";
import { MARK } from "../../../src/store/format/encrypted.ts";
import type { Rehearsal } from "./rehearsal.ts";
import { rollOut } from "./rollouts.ts";
import type { Counts } from "./verdict.ts";

export async function turnOnEncryption(rehearsal: Rehearsal): Promise<Counts> {
  const id = await addKey(rehearsal);
  const step = (await isBlockedByRelease(rehearsal)) ? "forceUpgradeForEncryption" : "upgradeForEncryption";
  await rehearsal.site.operator.run(step, {});
  rehearsal.decisions.push({ action: "upgrade", reason: "", count: 1 });
  return useKey(rehearsal, id);
}

export async function rotateEncryptionKey(rehearsal: Rehearsal): Promise<Counts> {
  if (rehearsal.site.next.encryption.ONCEWARD_ENCRYPTION_KEY_ID === undefined) await turnOnEncryption(rehearsal);
  return useKey(rehearsal, await addKey(rehearsal));
}

/** Version 0.5.0 can overwrite the record of its shutdown. A sidecar that blocks after the upgrade is a failure. */
async function isBlockedByRelease({ site, upgradedAt }: Rehearsal): Promise<boolean> {
  type Check = { readonly oldSidecars?: readonly { readonly lastWriteAt: string }[] };
  const [check] = await site.operator.query<Check>("upgrade --format 3 --check", { statuses: [0, 1] });
  const writes = (check?.oldSidecars ?? []).map(({ lastWriteAt }) => Date.parse(lastWriteAt));
  return writes.length > 0 && writes.every((at) => at < upgradedAt);
}

/** Returns the new key's id. */
async function addKey(rehearsal: Rehearsal): Promise<string> {
  const { operator, next, file } = rehearsal.site;
  const printed = await operator.run("addKey", {});
  next.encryption.ONCEWARD_ENCRYPTION_KEYS = file("encryption.keys");
  await rollOut(rehearsal);
  return /ONCEWARD_ENCRYPTION_KEY_ID=(\w+)/.exec(printed)?.[1] ?? "";
}

async function useKey(rehearsal: Rehearsal, id: string): Promise<Counts> {
  const { next, adminUrls } = rehearsal.site;
  next.encryption.ONCEWARD_ENCRYPTION_KEY_ID = id;
  await rollOut(rehearsal);
  const start = Buffer.concat([MARK, Buffer.from(id, "hex")]).toString("base64", 0, MARK.length + 3);
  const admin = new Redis(adminUrls.redis);
  const values = await admin.mgetBuffer(await admin.keysBuffer("*")).finally(() => admin.disconnect());
  return { "values under the new key": values.filter((value) => value?.includes(start)).length };
}
