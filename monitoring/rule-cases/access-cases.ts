import { PROCESS, type RuleCase } from "./rule-case.ts";

const rejected = (reason: string) => `onceward_access_rejections_total{${PROCESS},onceward_rejection="${reason}"}`;
const validity = `onceward_tls_certificate_validity_seconds{${PROCESS},onceward_file="tls_certificate"}`;
const reloadFailed = `onceward_access_reload_failed{${PROCESS},onceward_file="access"}`;
const certificate = { instance: "a", onceward_file: "tls_certificate" };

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
];
