import type { Settings } from "../../config/settings.ts";
import { variableName } from "../../config/variables.ts";
import { canServe, watchStartup } from "../../service/readiness.ts";
import type { LeaseStoreStatus, StoreStatus } from "../../store/port.ts";
import type { MetricsReader } from "../../telemetry/metric-snapshot.ts";
import { PROMETHEUS_CONTENT_TYPE, prometheusText } from "../../telemetry/prometheus.ts";
import { listenWith } from "../listen.ts";
import { type Answer, type Request, serveBothVersions } from "./versions.ts";

interface OpsDeps {
  readonly metrics: MetricsReader;
  readonly status: () => StoreStatus;
  /** Leases have a health of their own. Here it is only shown. */
  readonly leases: () => Pick<LeaseStoreStatus, "kind" | "serving" | "reason">;
  readonly settings: Pick<Settings, "fail_open">;
  /** Aborted when this sidecar is about to stop, though it may still serve for a while. */
  readonly stopping: AbortSignal;
}

export interface OpsServer {
  readonly address: string;
  stop(): Promise<void>;
}

/** Serves /livez, /readyz and /metrics: nothing else, no data, no writes. Rejects when the address cannot be bound. */
export async function startOpsServer(deps: OpsDeps, listen: string): Promise<OpsServer> {
  const startup = watchStartup(deps.status);
  const { server, stop } = serveBothVersions((request) => answerTo(deps, request, startup.hasServed));
  const address = await listenWith(server, { listen, setting: variableName("ops_listen") }).catch((error: unknown) => {
    startup.stop();
    throw error;
  });
  return { address, stop: () => stop().finally(startup.stop) };
}

/** The status is UNIMPLEMENTED, which no client retries, and for which no consumer dead-letters a message. */
const NOT_GRPC: Answer = {
  status: 200,
  headers: {
    "content-type": "application/grpc",
    "grpc-status": "12",
    "grpc-message": "this is the ops port, not the gRPC port: use the address in ONCEWARD_LISTEN",
  },
  body: "",
};

function answerTo(deps: OpsDeps, { method, url = "/", headers }: Request, hasServed: () => boolean): Answer {
  if (method === "POST" && headers["content-type"]?.startsWith("application/grpc")) return NOT_GRPC;
  if (method !== "GET" && method !== "HEAD") return text(405, "only GET\n", { allow: "GET, HEAD" });
  // Not every request line is a URL: `//` is none.
  const { pathname, searchParams } = URL.parse(url, "http://ops") ?? {};
  if (pathname === "/livez") return text(200, "ok\n");
  if (pathname === "/readyz") return readiness(deps, searchParams?.get("mode") === "startup" && hasServed());
  if (pathname === "/metrics") {
    return text(200, prometheusText(deps.metrics()), { "content-type": PROMETHEUS_CONTENT_TYPE });
  }
  return text(404, "only /livez, /readyz and /metrics\n");
}

/** @param ignoresOutage true if the pod should keep its traffic while the store is unavailable */
function readiness({ status, leases, settings, stopping }: OpsDeps, ignoresOutage: boolean): Answer {
  const now = status();
  const { serving, reason, shards } = now;
  const down = shards.filter(({ state }) => state !== "serving").map(({ name, reason: why }) => `${name}: ${why}\n`);
  const { kind, serving: leased, reason: whyNot } = leases();
  if (kind === "quorum" && !leased) down.push(`leases: ${whyNot}\n`); // in the store they are as it is
  if (stopping.aborted) return text(503, "stopping\n");
  if (serving) return text(200, `ok\n${down.join("")}`);
  if (!canServe(now, settings)) return text(ignoresOutage ? 200 : 503, `${reason}\n${down.join("")}`);
  return text(200, `the store is unavailable: effects run unguarded\n${down.join("")}`);
}

function text(status: number, body: string, headers: Answer["headers"] = {}): Answer {
  return { status, body, headers: { "content-type": "text/plain; charset=utf-8", ...headers } };
}
