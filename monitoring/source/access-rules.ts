import { REJECTIONS } from "../../src/telemetry/access.ts";
import { increase, type Scope, SIDECAR, SIDECAR_NAME, select, WORKLOAD } from "./expressions.ts";
import type { Rule } from "./rule.ts";

const QUARTER: Scope = { all: "", namespaced: "", range: "15m" };
const BY_FILE = `by (${SIDECAR}, onceward_file)`;
const VALIDITY = `min ${BY_FILE} (${select("certificateValidity", QUARTER)})`;
const HOUR = 3600;
const BY_TARGET = `by (${WORKLOAD}, onceward_inbox_target)`;
const TARGET_VALIDITY = select("targetCertificateValidity", QUARTER);
/** Leaves out certificates with a third of their lifetime left. */
const AGING = `${TARGET_VALIDITY} unless ${TARGET_VALIDITY} >= ${select("targetCertificateLifetime", QUARTER)} / 3`;

/** Failed handshakes are left out, because TCP health checks can cause them. */
const REASONS = Object.keys(REJECTIONS).filter((reason) => reason !== "handshake");
const REJECTED = increase("rejections", QUARTER, { "onceward.rejection": REASONS.join("|") });

export const ACCESS: readonly Rule[] = [
  {
    name: "OncewardCredentialsRejected",
    section: "a-credential-is-rejected-or-expires",
    measure: `sum by (${SIDECAR}, onceward_rejection) (${REJECTED})`,
    comparison: ">",
    threshold: 10,
    lasts: "0m",
    severity: "warning",
    summary: `${SIDECAR_NAME} rejected more than 10 calls in 15 minutes: {{ $labels.onceward_rejection }}`,
    remedy:
      "These calls were not executed; see the sidecar's log. Run `onceward whoami` with the client's environment. " +
      "After a rotation, check that the client has the new credential and that the access file lists it.",
  },
  {
    name: "OncewardCertificateExpiring",
    section: "a-credential-is-rejected-or-expires",
    measure: VALIDITY,
    comparison: "<",
    threshold: 7 * 24 * HOUR,
    lasts: "15m",
    severity: "warning",
    summary: `The {{ $labels.onceward_file }} of ${SIDECAR_NAME} expires in less than 7 days`,
    remedy:
      "Replace the file; no restart is needed. With cert-manager, check the Certificate's status. If you issue " +
      "short-lived certificates, silence this alert and rely on OncewardCertificateExpired.",
  },
  {
    name: "OncewardCertificateExpired",
    section: "a-credential-is-rejected-or-expires",
    measure: VALIDITY,
    comparison: "<",
    threshold: HOUR / 4,
    lasts: "0m",
    severity: "critical",
    summary: `The {{ $labels.onceward_file }} of ${SIDECAR_NAME} has expired or expires within 15 minutes`,
    remedy: "New connections fail after the expiry. Replace the file; no restart is needed.",
  },
  {
    name: "OncewardTargetCertificateExpiring",
    section: "a-credential-is-rejected-or-expires",
    // A long-lived certificate has a third of its validity of 14 days ago when 7 days are left. A fixed threshold
    // would always fire for a short-lived one, whose issuer renews it by that third. Without an aging certificate,
    // the measure is the validity itself.
    measure:
      `(min ${BY_TARGET} (${AGING}) - max ${BY_TARGET} (max_over_time(${TARGET_VALIDITY}[14d])) / 3 ` +
      `or min ${BY_TARGET} (${TARGET_VALIDITY}))`,
    comparison: "<",
    threshold: 0,
    lasts: "15m",
    severity: "warning",
    summary: "The client certificate for the target {{ $labels.onceward_inbox_target }} expires soon, or has expired",
    remedy:
      "Less than a third of its lifetime is left, and of the longest validity in 14 days. That is 7 days, unless it " +
      "is short-lived or the metric is new. Replace the file; no restart is needed. If it has expired, " +
      "redrive the target's dead letters.",
  },
  {
    name: "OncewardReloadFailed",
    section: "a-credential-is-rejected-or-expires",
    measure: `max ${BY_FILE} (${select("reloadFailed", QUARTER)})`,
    comparison: ">",
    threshold: 0,
    lasts: "5m",
    severity: "warning",
    summary: `${SIDECAR_NAME} cannot reload its {{ $labels.onceward_file }} file`,
    remedy:
      "The last valid version stays in use, so removed callers and paths still work, and a restart would fail " +
      "or, with an emptied settings file, run without its settings. " +
      "`onceward info` shows what is wrong with the file.",
  },
];
