import { select } from "./expressions.ts";
import { HERE, type Panel, perSecond, query } from "./panel.ts";

export const ACCESS: readonly Panel[] = [
  {
    title: "Rejected calls and connections",
    meaning: "By reason; metrics.md explains the values.",
    unit: "reqps",
    queries: [perSecond("onceward_rejection", "rejections", HERE)],
  },
  {
    title: "Certificate validity",
    meaning: "Time until the first server certificate, client CA or certificate for a target expires.",
    unit: "s",
    queries: [
      query(`min by (onceward_file) (${select("certificateValidity", HERE)})`, "{{onceward_file}}"),
      query(
        `min by (onceward_inbox_target) (${select("targetCertificateValidity", HERE)})`,
        "target {{onceward_inbox_target}}",
      ),
      query(
        `min by (onceward_inbox_target) (${select("targetCertificateLifetime", HERE)})`,
        "lifetime for target {{onceward_inbox_target}}",
      ),
    ],
  },
  {
    title: "Failed reloads and open listeners",
    meaning: "Sidecars that could not reload a file, and listeners beyond loopback that require no credential.",
    unit: "short",
    queries: [
      query(`sum by (onceward_file) (${select("reloadFailed", HERE)})`, "invalid {{onceward_file}}"),
      query(`sum(${select("openListeners", HERE)})`, "open listeners"),
    ],
  },
];
