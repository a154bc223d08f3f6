/** Connects the RPCs and the webhook receiver to the inbox's current settings and to this process's dispatcher. */
import { MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import type { DurationMs } from "../../base/units.ts";
import type { InboxLimits, TargetSettings } from "../../config/inbox.ts";
import type { Settings } from "../../config/settings.ts";
import { type WebhookSettings, webhookBodyMax } from "../../config/webhooks.ts";
import type { Breaker } from "../../domain/inbox/breaker.ts";
import type { InboxQueue, InboxSource } from "../../domain/inbox/entry.ts";
import type { SourceLimits } from "../../store/inbox-port.ts";

/** A configured webhook path or topic. */
export interface SourceSettings extends InboxSource {
  /** Empty for a synchronous webhook path. */
  readonly targets: readonly string[];
  readonly order: "arrival" | "next" | "newer";
  readonly remember: DurationMs;
  readonly limits: SourceLimits;
  /** Undefined for a topic. */
  readonly webhook: WebhookSettings | undefined;
}

/** The settings that can change while the sidecar runs. */
export type ReloadedInbox = Pick<Settings, "webhooks" | "topics" | "targets">;

interface LocalDispatcher {
  nudge(source: InboxSource): void;
  /** Undefined if the queue is not configured. Like `source`, it does not compare the namespace. */
  healthOf(queue: InboxQueue): { readonly breaker: Breaker; readonly lastError: string } | undefined;
}

export class InboxHub {
  /** Set while a dispatcher runs. */
  dispatcher: LocalDispatcher | undefined;
  readonly #startup: Settings;
  #sources: ReadonlyMap<string, SourceSettings> = new Map();
  #targets: ReadonlyMap<string, TargetSettings> = new Map();

  constructor(settings: Settings) {
    this.#startup = settings;
    this.replace(settings);
  }

  /** Every topic and webhook path, including synchronous paths. */
  get sources(): readonly SourceSettings[] {
    return [...this.#sources.values()];
  }

  /** Names are unique over all namespaces, so a caller that has a namespace must compare it. */
  source(name: string): SourceSettings | undefined {
    return this.#sources.get(name);
  }

  target(name: string): TargetSettings | undefined {
    return this.#targets.get(name);
  }

  /** Tells the local dispatcher that the source may have due entries. Other sidecars find them by polling. */
  nudge(source: InboxSource): void {
    this.dispatcher?.nudge(source);
  }

  /** The state of this sidecar's breaker. */
  isBreakerOpen(queue: InboxQueue): boolean {
    return this.dispatcher?.healthOf(queue)?.breaker.isOpen ?? false;
  }

  replace({ webhooks, topics, targets }: ReloadedInbox): void {
    const { http, http_listen: listen, http_namespace: inherited } = this.#startup;
    const sources = new Map<string, SourceSettings>();
    // The listener and `http_namespace` change only with a restart.
    for (const webhook of listen === "" ? [] : webhooks) {
      const { path: source, order, remember } = webhook;
      const namespace = webhook.isNamespaceSet ? webhook.namespace : inherited;
      const limits = sourceLimits(webhook.inbox, webhookBodyMax(http, webhook));
      sources.set(source, { namespace, source, targets: webhook.targets, order, remember, limits, webhook });
    }
    for (const { name, inbox, ...topic } of topics) {
      sources.set(name, { ...topic, source: name, limits: sourceLimits(inbox, MESSAGE_BYTES_MAX), webhook: undefined });
    }
    this.#sources = sources;
    this.#targets = targets;
  }
}

function sourceLimits(limits: InboxLimits, bodyBytesMax: number): SourceLimits {
  const { backlog_bytes: backlogBytes, backlog_entries: backlogEntries, keep: keepMs, keep_bytes: keepBytes } = limits;
  return { backlogBytes, backlogEntries, keepMs, keepBytes, bodyBytesMax };
}
