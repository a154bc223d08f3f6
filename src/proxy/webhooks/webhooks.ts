/** Receives the webhooks in the settings file, so that each event reaches the upstream once and in order. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { WebhookSettings } from "../../config/webhooks.ts";
import type { ServiceDeps } from "../../service/context.ts";
import { throttledWarnings } from "../../telemetry/throttled-warnings.ts";
import { BodyMemory } from "../http/body.ts";
import { STOPPING_PROBLEM, sendProblem } from "../http/problem.ts";
import type { Upstream } from "../http/upstream.ts";
import { StreamWaiters } from "./order.ts";
import { webhookFinder } from "./paths.ts";
import { handleDelivery } from "./receive.ts";
import { SecretFiles } from "./secrets.ts";

interface Webhooks {
  /** True if {@link serve} would handle the request. */
  handles(request: IncomingMessage): boolean;
  /** The configured path that the request matches, if any. */
  pathOf(request: IncomingMessage): string | undefined;
  /** Serves a request to a webhook's path. Returns false, and does nothing, for any other request. */
  serve(request: IncomingMessage, response: ServerResponse): boolean;
  /** True if a path has `targets`. */
  hasInbox(): boolean;
  /** Serves a request only if it is an event for a path with `targets`. Nothing is forwarded. */
  storeOrReject(request: IncomingMessage, response: ServerResponse): void;
  /** Applies reloaded settings. Deliveries in flight keep the previous ones. */
  replace(webhooks: readonly WebhookSettings[]): void;
}

export function openWebhooks(deps: ServiceDeps, upstream: Upstream): Webhooks {
  const { settings, logger } = deps;
  const tools = {
    deps,
    upstream,
    memory: new BodyMemory(settings.http.body_memory),
    waiters: new StreamWaiters(),
    secrets: new SecretFiles(logger),
    warn: throttledWarnings(logger),
  };
  const register = (webhooks: readonly WebhookSettings[]) => {
    deps.webhooks.configure(webhooks.map(({ path }) => path));
    // A change of `http_namespace` needs a restart, so reloaded webhooks keep the namespace that was set at startup.
    const namespace = settings.http_namespace;
    return webhookFinder(webhooks.map((webhook) => (webhook.isNamespaceSet ? webhook : { ...webhook, namespace })));
  };
  let findWebhook = register(settings.webhooks);
  return {
    handles: (request) => findWebhook(request) !== undefined,
    pathOf(request) {
      const match = findWebhook(request);
      return match?.kind === "upstream" ? match.webhook.upstream : match?.webhook.path;
    },
    serve(request, response) {
      const match = findWebhook(request);
      if (match === undefined) return false;
      const { kind, webhook } = match;
      const source = webhook.targets.length > 0 ? deps.inbox.source(webhook.path) : undefined;
      if (kind === "webhook") upstream.hold(handleDelivery(tools, { request, response, webhook, source }));
      else {
        const detail = `This path accepts only verified webhooks: send them to ${webhook.path}.`;
        sendProblem(response, { name: "webhook_elsewhere", detail });
      }
      return true;
    },
    hasInbox: () => deps.inbox.sources.some(({ webhook, targets }) => webhook !== undefined && targets.length > 0),
    storeOrReject(request, response) {
      const match = findWebhook(request);
      const webhook = match?.kind === "webhook" && match.webhook.targets.length > 0 ? match.webhook : undefined;
      const source = webhook && deps.inbox.source(webhook.path);
      if (webhook === undefined || source === undefined) return sendProblem(response, STOPPING_PROBLEM);
      upstream.hold(handleDelivery(tools, { request, response, webhook, source, isStoringOnly: true }));
    },
    replace(webhooks) {
      findWebhook = register(webhooks);
    },
  };
}
