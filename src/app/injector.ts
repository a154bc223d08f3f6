import { systemClock } from "../base/clock.ts";
import { type CheckedKeyPair, checkKeyPair, type KeyPair } from "../base/key-pair.ts";
import { WatchedFiles } from "../base/watched-files.ts";
import { type InjectorSettings, injectorVariable } from "../config/injector-settings.ts";
import type { Environment } from "../config/load.ts";
import { InjectorCounters, type WatchedFile } from "../injector/metrics.ts";
import { startInjectorOps } from "../injector/ops.ts";
import { readTemplate, type Template } from "../injector/template.ts";
import { startWebhook, type Webhook } from "../injector/webhook.ts";
import type { Logger } from "../telemetry/logger.ts";
import { Tracing } from "../telemetry/tracing.ts";
import { openOtlpFromEnvironment } from "./open-otlp.ts";

/** A running injector. */
export interface Injector {
  /** The webhook's address with the real port. */
  readonly listen: string;
  /** The address of the server for health and metrics. */
  readonly ops: string;
  /** Gives running reviews the configured time to end, then closes everything; safe to call twice. */
  stop(): Promise<void>;
}

interface InjectorDeps {
  readonly logger: Logger;
  /** The environment with the standard `OTEL_*` variables. */
  readonly environment: Environment;
}

/** Reads the files and starts both servers. If one of them cannot start, it rejects with nothing left open. */
export async function startInjector(
  settings: InjectorSettings,
  { logger, environment }: InjectorDeps,
): Promise<Injector> {
  const opened: Array<() => Promise<void> | void> = [];
  const closeAll = async () => {
    for (let close = opened.pop(); close !== undefined; close = opened.pop()) await close();
  };
  const stopping = new AbortController();
  const counters = new InjectorCounters();
  const watch = { settings, counters, logger };
  try {
    // The injector's metrics are served to Prometheus only.
    const exported = await openOtlpFromEnvironment({ ...environment, OTEL_METRICS_EXPORTER: "none" }, logger);
    if (exported !== undefined) opened.push(() => exported.close());
    const template = watchTemplate(watch);
    opened.push(() => template.close());
    let webhook: Webhook | undefined;
    const pair = watchKeyPair(watch, (next) => webhook?.show(next));
    opened.push(() => pair.close());
    webhook = await startWebhook(
      { template: () => template.value, counters, logger, tracing: new Tracing(exported?.tracer) },
      pair.value,
      settings.listen,
    );
    const { address, stop: stopWebhook } = webhook;
    opened.push(() => stopWebhook(settings.drain));
    const ops = await startInjectorOps(
      { counters, clock: systemClock, notAfter: () => pair.value.notAfter, stopping: stopping.signal },
      settings.ops_listen,
    );
    // This server is closed after the webhook, so that /readyz reports the stop while the webhook drains.
    opened.splice(opened.length - 1, 0, () => ops.stop());
    const stop = () => {
      stopping.abort();
      return closeAll();
    };
    return { listen: address, ops: ops.address, stop };
  } catch (error) {
    stopping.abort();
    await closeAll();
    throw error;
  }
}

interface WatchDeps {
  readonly settings: InjectorSettings;
  readonly counters: InjectorCounters;
  readonly logger: Logger;
}

function watchTemplate(deps: WatchDeps): WatchedFiles<Template> {
  return new WatchedFiles({
    ...watchOptions("template", deps),
    paths: { [injectorVariable("template")]: deps.settings.template },
    make: ([text = ""]) => readTemplate(text),
    onChange: ({ hash, version }) => logReload("template", deps, { hash, version }),
  });
}

function watchKeyPair(deps: WatchDeps, onChange: (pair: KeyPair) => void): WatchedFiles<CheckedKeyPair> {
  const { certificate, private_key: privateKey } = deps.settings;
  const names = { certificate: injectorVariable("certificate"), key: injectorVariable("private_key") };
  return new WatchedFiles({
    ...watchOptions("certificate", deps),
    paths: { [names.certificate]: certificate, [names.key]: privateKey },
    make: ([certificate = "", key = ""]) => checkKeyPair({ certificate, key }, names),
    onChange: (next) => {
      onChange(next);
      logReload("certificate", deps, { not_after: new Date(next.notAfter).toISOString() });
    },
  });
}

function watchOptions(what: WatchedFile, { settings, counters, logger }: WatchDeps) {
  return {
    withinMs: settings.reload,
    onFault: (error: unknown) => {
      counters.countReload(what, false);
      logger.error({ err: error }, `the ${what} was rejected; the last valid one stays in use`);
    },
  };
}

function logReload(what: WatchedFile, { counters, logger }: WatchDeps, about: object): void {
  counters.countReload(what, true);
  logger.info(about, `a new ${what} is in use`);
}
