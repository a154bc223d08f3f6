/** Stripe and the mail API as each order's scenario has them, and the incidents that they trigger. */
import type { IncomingMessage } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { startStripe } from "../support/stripe.ts";
import { type MailResponse, openMailApi } from "./mail-api.ts";
import { startMailOutage } from "./mail-outage.ts";
import type { Replica } from "./replica.ts";
import type { Incident, Story } from "./scenarios.ts";
import type { Database, Sidecar } from "./services.ts";

/** A process was killed at `fromMs`. It was gone, or the sidecar was back, at `untilMs`. */
export interface Crash {
  readonly victim: number | "sidecar";
  readonly fromMs: number;
  untilMs: number;
}

interface Parts {
  readonly stories: readonly Story[];
  readonly replicas: readonly Replica[];
  readonly database: Database;
  readonly sidecar: Sidecar;
  readonly report: (line: string) => void;
  readonly onFailure: (error: unknown) => void;
}

/** Time for a replica to act on a signal or a disconnect. A slower one still passes. */
const REACTION_MS = 1000;
const AFTER_SENDING: readonly MailResponse[] = [200, 303, 500, "endless body"];

export async function startProviders(cleanup: AsyncDisposableStack, parts: Parts) {
  const { stories, replicas, database, sidecar, report, onFailure } = parts;
  const byCustomer = new Map(stories.map((story) => [story.customer, story]));
  const crashes: Crash[] = [];
  const incidents = new Map<Incident, number>();

  async function recordCrash(victim: Crash["victim"], over: Promise<unknown> | undefined): Promise<void> {
    const crash = { victim, fromMs: Date.now(), untilMs: Number.POSITIVE_INFINITY };
    crashes.push(crash);
    await over;
    crash.untilMs = Date.now();
  }

  async function cause(incident: Incident, story: Story, replica: number, { socket, url }: IncomingMessage) {
    incidents.set(incident, (incidents.get(incident) ?? 0) + 1);
    report(`${story.customer}: ${story.scenario.name}`);
    switch (incident) {
      case "timeout":
        return socket.destroyed || (await new Promise((resolve) => socket.once("close", resolve)));
      case "reset":
        return socket.destroyed || socket.resetAndDestroy();
      case "redirect":
        return socket.end(`HTTP/1.1 307 Moved\r\nLocation: ${url}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`);
      case "customer leaves":
        story.leaving.abort();
        return await sleep(REACTION_MS);
      case "kill -9":
        story.leaving.abort();
        return await recordCrash(replica, replicas[replica]?.signal("SIGKILL"));
      case "SIGTERM":
        replicas[replica]?.signal("SIGTERM").catch(onFailure);
        return await sleep(REACTION_MS);
      case "sidecar restart": {
        const { killed, ready } = sidecar.restart();
        recordCrash("sidecar", ready).catch(onFailure);
        return await killed;
      }
      case "database cut":
        return await database.cutConnections();
    }
  }

  /** Stripe gets only the order's id, so the stand-in reads its customer from the shop's table. */
  async function storyOf(parameters: URLSearchParams): Promise<Story | undefined> {
    const sql = "SELECT customer FROM orders WHERE id = $1";
    const { rows } = await database.pool.query(sql, [parameters.get("metadata[order]")]);
    return byCustomer.get(rows[0]?.customer);
  }

  const stripe = await startStripe({
    async faultOf(parameters) {
      if (parameters.has("amount") && Number(parameters.get("amount")) < 50) return "400 without param";
      const story = await storyOf(parameters);
      if (story === undefined) return undefined;
      const { ageMinutes, isAlwaysInvalid, stripe: faults } = story.scenario;
      if (ageMinutes !== undefined) await database.setOrderAge(story.customer, ageMinutes);
      story.stripeRequests++;
      return isAlwaysInvalid ? "400 without param" : faults?.[story.stripeRequests - 1];
    },
    async onPayment(parameters, _key, request) {
      const story = await storyOf(parameters);
      const id = `pi_${crypto.randomUUID().replaceAll("-", "")}`;
      if (story === undefined) onFailure(new Error(`Stripe was paid without an order: ${parameters}`));
      const isFirst = story?.payments.push({ id, cents: Number(parameters.get("amount")) }) === 1;
      const replica = Number(request.headers.authorization?.at(-1));
      if (isFirst && story.scenario.afterPayment) await cause(story.scenario.afterPayment, story, replica, request);
      return id;
    },
  });
  cleanup.defer(stripe.close);

  const mail = await openMailApi(cleanup, async ({ to }, request) => {
    const story = byCustomer.get(to);
    if (story === undefined) return 422;
    const status = story.scenario.mail?.[story.mailRequests] ?? 200;
    story.mailRequests++;
    if (!AFTER_SENDING.includes(status)) return status;
    story.mailedBy = Number(request.url?.split("/")[1]);
    const isFirst = ++story.mailsSent === 1;
    if (isFirst && story.scenario.afterMail) await cause(story.scenario.afterMail, story, story.mailedBy, request);
    return status;
  });

  return {
    crashes,
    incidents,
    mailOutage: await startMailOutage(cleanup, mail),
    /** The key and the path identify the replica that sends a request. */
    envOf: (replica: number) => ({
      STRIPE_URL: stripe.url,
      STRIPE_KEY: `sk_test_replica${replica}`,
      MAIL_URL: `${mail.url}/${replica}`,
    }),
  };
}
