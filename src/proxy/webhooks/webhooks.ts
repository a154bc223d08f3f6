/** Takes the webhooks that the settings file names: each event reaches the service once, and in its turn. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { ServiceDeps } from "../../service/context.ts";
import { BodyMemory } from "../http/body.ts";
import { sendProblem } from "../http/problem.ts";
import type { Upstream } from "../http/upstream.ts";
import { takeDelivery } from "./intake.ts";
import { webhookFinder } from "./paths.ts";
import { SecretFiles } from "./secrets.ts";
import { StreamWaiters } from "./turn.ts";

/** Serves a request if it is a webhook's; false = it is not, and nothing was done with it. */
type WebhookHandler = (request: IncomingMessage, response: ServerResponse) => boolean;

export function openWebhooks(deps: ServiceDeps, upstream: Upstream): WebhookHandler {
  const { webhooks, http } = deps.settings;
  const findWebhook = webhookFinder(webhooks);
  for (const { path } of webhooks) deps.webhooks.add(path);
  const intake = {
    ...{ deps, upstream, memory: new BodyMemory(http.body_memory) },
    ...{ waiters: new StreamWaiters(), secrets: new SecretFiles(deps.logger) },
  };
  return (request, response) => {
    const place = findWebhook(request);
    if (place === undefined) return false;
    const { kind, webhook } = place;
    if (kind === "webhook") upstream.hold(takeDelivery(intake, { request, response, webhook }));
    else {
      const detail = `The service takes only those webhooks here that were checked: send them to ${webhook.path}.`;
      sendProblem(response, { name: "webhook_elsewhere", detail });
    }
    return true;
  };
}
