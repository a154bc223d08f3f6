import { PROCESS, type RuleCase } from "./rule-case.ts";

const rejected = (reason: string) => `onceward_access_rejections_total{${PROCESS},onceward_rejection="${reason}"}`;
const validity = `onceward_tls_certificate_validity_seconds{${PROCESS},onceward_file="tls_certificate"}`;
const reloadFailed = `onceward_access_reload_failed{${PROCESS},onceward_file="access"}`;
const certificate = { instance: "a", onceward_file: "tls_certificate" };
const targetValidity = `onceward_target_certificate_validity_seconds{${PROCESS},onceward_inbox_target="ledger"}`;
const targetLifetime = targetValidity.replace("validity", "lifetime");
const TARGET_ALERT = {
  labels: { onceward_inbox_target: "ledger" },
  summary: "The client certificate for the target ledger expires soon, or has expired",
};

function targetCase(story: string, values: string, at: string, fires: boolean, others: object = {}): RuleCase {
  const series = { [targetValidity]: values, ...others };
  return { rule: "OncewardTargetCertificateExpiring", story, series, at, fires: fires ? [TARGET_ALERT] : [] };
}

const YEAR = { [targetLifetime]: "31536000x60" };
const HOUR = { [targetLifetime]: "3600x60" };
const YEAR_THEN_DAY = { [targetLifetime]: "31536000 86400x60" };

export const ACCESS_CASES: readonly RuleCase[] = [
  {
    rule: "OncewardCredentialsRejected",
    story: "a client keeps using a removed token",
    series: { [rejected("unknown_token")]: "0+5x20" },
    at: "10m",
    fires: [
      {
        labels: { instance: "a", onceward_rejection: "unknown_token" },
        summary: "a rejected more than 10 calls in 15 minutes: unknown_token",
      },
    ],
  },
  {
    rule: "OncewardCredentialsRejected",
    story: "a rotation costs two calls, and a load balancer checks the port",
    series: { [rejected("unknown_token")]: "0x5 2x15", [rejected("handshake")]: "0+12x20" },
    at: "10m",
    fires: [],
  },
  {
    rule: "OncewardCertificateExpiring",
    story: "six days are left",
    series: { [validity]: "518400-60x30" },
    at: "20m",
    fires: [{ labels: certificate, summary: "The tls_certificate of a expires in less than 7 days" }],
  },
  {
    rule: "OncewardCertificateExpiring",
    story: "the certificate is renewed",
    series: { [validity]: "518400-60x10 7776000-60x20" },
    at: "20m",
    fires: [],
  },
  {
    rule: "OncewardCertificateExpired",
    story: "the certificate has expired",
    series: { [validity]: "600-60x30" },
    at: "20m",
    fires: [{ labels: certificate, summary: "The tls_certificate of a has expired or expires within 15 minutes" }],
  },
  {
    rule: "OncewardCertificateExpired",
    story: "a one-hour certificate is renewed halfway",
    series: { [validity]: "3600-60x30 3600-60x30" },
    at: "30m",
    fires: [],
  },
  {
    rule: "OncewardReloadFailed",
    story: "the access file stays invalid",
    series: { [reloadFailed]: "0x5 1x15" },
    at: "15m",
    fires: [{ labels: { instance: "a", onceward_file: "access" }, summary: "a cannot reload its access file" }],
  },
  {
    rule: "OncewardReloadFailed",
    story: "the file is fixed within two minutes",
    series: { [reloadFailed]: "0x5 1 1 0x15" },
    at: "7m",
    fires: [],
  },
  // The first sample stands for the validity of 14 days earlier.
  targetCase("six days are left", "1728000 518400-60x30", "20m", true),
  targetCase("eight days are left", "1900800 691200-60x30", "20m", false),
  targetCase("the sidecar starts with an expired certificate", "-600-60x30", "20m", true),
  targetCase("a one-hour certificate is not renewed", "3600-60x60", "57m", true),
  targetCase("a one-hour certificate is renewed five minutes after two thirds", "3600-60x45 3300-60x45", "45m", false),
  targetCase("an expired certificate is replaced", "-600-60x20 7776000-60x10", "25m", false),
  // The cases above have no lifetime, so only the validity decides.
  targetCase("six days of a year are left", "1728000 518400-60x30", "20m", true, YEAR),
  targetCase("eight days of a year are left", "1900800 691200-60x30", "20m", false, YEAR),
  targetCase("a one-year certificate has expired", "-600-60x30", "20m", true, YEAR),
  targetCase("three minutes of an hour are left", "3600-60x60", "57m", true, HOUR),
  targetCase("a one-day certificate follows a one-year one", "25920000 45000-60x30", "20m", false, YEAR_THEN_DAY),
  targetCase("that one-day certificate is not renewed", "25920000 28000-60x30", "20m", true, YEAR_THEN_DAY),
];
