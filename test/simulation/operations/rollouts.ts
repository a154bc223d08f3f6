/** The procedures of docs/upgrading.md. */
import type { Rehearsal } from "./rehearsal.ts";
import type { Version } from "./site.ts";
import type { Counts } from "./verdict.ts";

/** Replaces the sidecars one at a time. Each mix of old and new serves new requests, and retries of the other's. */
export async function rollOut(rehearsal: Rehearsal): Promise<void> {
  const { sidecars, sidecarProgram, operator } = rehearsal.site;
  for (const sidecar of sidecars) {
    const successor = await sidecar.startSuccessor(sidecarProgram());
    await operator.run("waitForSidecar", {}, { env: { ONCEWARD_ADDRESS: `https://${successor.grpcAddress}` } });
    await successor.takeOver();
    await rehearsal.progress();
    await rehearsal.retryPayments();
  }
}

export async function changeVersion(rehearsal: Rehearsal, version: Version): Promise<Counts> {
  const { operator, next, bins, settings } = rehearsal.site;
  const [before] = await rehearsal.infos();
  next.version = version;
  const check = version === "current" ? "checkNewSettings" : "checkOldSettings";
  await operator.run(check, {}, { env: settings(), bin: bins[version] });
  await rollOut(rehearsal);
  if (version === "current") {
    rehearsal.upgradedAt = Date.now();
    await operator.run("checkUpgrade", {});
  }
  const changed = (await rehearsal.infos()).filter((info) => info.version !== before?.version);
  return { "sidecars with another version": changed.length };
}
