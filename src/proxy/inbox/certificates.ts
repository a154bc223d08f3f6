/** When the targets' client certificates expire. A target may reject one with a status that says nothing about it. */
import { X509Certificate } from "node:crypto";
import { utcText } from "../../base/clock.ts";
import { epochMs } from "../../base/units.ts";
import type { QueueWarning, TargetCertificate } from "../../service/inbox/hub.ts";
import type { DispatchContext } from "./request.ts";

/** Of the targets that a source lists. It reads the files when that is due, so an idle target sees a renewal too. */
export function targetCertificates({ deps: { inbox }, secrets }: DispatchContext): TargetCertificate[] {
  return [...new Set(inbox.sources.flatMap(({ targets }) => targets))].flatMap((target) => {
    const settings = inbox.target(target);
    const cert = settings?.certificate && secrets.tlsOf(settings).cert;
    if (!cert) return [];
    const { validFromDate, validToDate } = new X509Certificate(cert);
    const expiresAt = epochMs(validToDate.getTime());
    return { target, expiresAt, lifetimeMs: expiresAt - validFromDate.getTime() };
  });
}

/** One warning for each namespace that delivers to a target with an expired certificate. */
export function expiredCertificates(context: DispatchContext): QueueWarning[] {
  const { inbox, clock } = context.deps;
  const expired = targetCertificates(context).filter(({ expiresAt }) => expiresAt <= clock.now());
  return expired.flatMap(({ target, expiresAt: since }) => {
    const sources = inbox.sources.filter(({ targets }) => targets.includes(target));
    return [...new Set(sources.map(({ namespace }) => namespace))].map((namespace) => {
      const message =
        `targets.${target}.certificate expired at ${utcText(since / 1000)} UTC: replace the file, and redrive the ` +
        `target's dead letters in namespace ${namespace}. See docs/runbook.md#recovering-from-a-target-outage`;
      return { code: "CERTIFICATE_EXPIRED", message, namespace, since };
    });
  });
}
