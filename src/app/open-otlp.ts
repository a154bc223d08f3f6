import { systemClock } from "../base/clock.ts";
import { readVersion } from "../base/version.ts";
import type { Environment } from "../config/load.ts";
import { allowIpAddressHosts } from "../server/grpc/ip-address-hosts.ts";
import type { Logger } from "../telemetry/logger.ts";
import type { OtlpExport } from "../telemetry/otlp/open.ts";
import { readOtlpSettings } from "../telemetry/otlp/settings.ts";

/**
 * Starts the export that the `OTEL_*` variables configure. Returns undefined if there is none; the SDK is then not even
 * loaded.
 */
export async function openOtlpFromEnvironment(
  environment: Environment,
  logger: Logger,
): Promise<OtlpExport | undefined> {
  const settings = readOtlpSettings(environment);
  for (const what of settings.ignored) logger.warn({ what }, "an OpenTelemetry setting is ignored");
  const { traces, metrics } = settings;
  if (traces === undefined && metrics === undefined) return undefined;
  // The SDK's exporters read these variables themselves, each in its own way. They should find the values as they were
  // interpreted here.
  Object.assign(process.env, traces?.otlp?.variables, metrics?.otlp?.variables);
  const protocols = { traces: traces?.otlp?.protocol, metrics: metrics?.otlp?.protocol };
  if (Object.values(protocols).includes("grpc")) allowIpAddressHosts();
  const { openOtlpExport: openExport } = await import("../telemetry/otlp/open.ts");
  const exported = await openExport({ settings: settings, version: readVersion(), clock: systemClock, logger });
  if (protocols.traces ?? protocols.metrics) logger.info(protocols, "telemetry is exported by OTLP");
  return exported;
}
