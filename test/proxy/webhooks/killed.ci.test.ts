import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, it } from "vitest";
import { GUARD_CHOICES } from "../../support/choices.ts";
import { freshFolder, killAll, type RunningSidecar, startProcess } from "../../support/sidecar.ts";
import { sendNow } from "../../support/webhook-lab.ts";
import { SENDER_SECRETS } from "../../support/webhook-senders.ts";
import { openBooks } from "./shop.ts";

const EVENTS = 30;
const AMOUNT = 100;
/** How often each of the two is killed while events come. */
const KILLS = 2;
const BETWEEN_KILLS_MS = 250;
/** Pauses of a sender, ms: those of days, each made a few thousand times shorter; the last one goes on. */
const PAUSES_MS = [10, 20, 50, 100, 200, 400, 800] as const;
/** Longest that a sender comes again, ms. */
const PATIENCE_MS = 60_000;

const folder = freshFolder();
const place = (name: string) => join(folder.path, name);
let service: ChildProcess;
let sidecar: RunningSidecar;

async function startService() {
  rmSync(place("service"), { force: true });
  const program = fileURLToPath(new URL("shop.ts", import.meta.url));
  service = spawn(process.execPath, [program, place("service"), place("books")], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  if (service.stdout !== null) await once(service.stdout, "data");
}

async function startAgain() {
  sidecar = await startProcess({
    ...{ ONCEWARD_CONFIG: place("onceward.yaml"), STRIPE_SECRET: SENDER_SECRETS.stripe, OTEL_SDK_DISABLED: "true" },
    ...{
      ONCEWARD_HTTP_LISTEN: `unix:${place("hooks")}`,
      ...GUARD_CHOICES,
      ONCEWARD_HTTP_UPSTREAM: `unix:${place("service")}`,
    },
  });
}

async function killed(child: ChildProcess): Promise<void> {
  child.kill("SIGKILL");
  if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
}

beforeAll(async () => {
  const webhook = "{ path: /hooks/stripe, scheme: stripe, secrets: env:STRIPE_SECRET, wait: 100ms }";
  writeFileSync(place("onceward.yaml"), `store: embedded:${place("store")}\nlease: 300ms\nwebhooks: [${webhook}]\n`);
  await Promise.all([startService(), startAgain()]);
});
afterAll(async () => {
  await killAll();
  await killed(service);
  folder.remove();
});

/** The status of one delivery; undefined = nobody answered. */
function deliver(id: string): Promise<number | undefined> {
  const { headers, body } = sendNow("stripe", { id, amount: AMOUNT });
  return new Promise((resolve) => {
    const sending = request(
      { socketPath: place("hooks"), path: "/hooks/stripe", method: "POST", headers },
      (response) => {
        response.resume().once("close", () => resolve(response.complete ? response.statusCode : undefined));
      },
    );
    sending.once("error", () => resolve(undefined));
    sending.end(body);
  });
}

/** Comes again as senders do, until it is answered with a 2xx. */
async function deliverUntilTaken(id: string): Promise<void> {
  const end = Date.now() + PATIENCE_MS;
  for (let attempt = 0; Date.now() < end; attempt++) {
    const status = await deliver(id);
    if (status !== undefined && status >= 200 && status < 300) return;
    await pause(PAUSES_MS[Math.min(attempt, PAUSES_MS.length - 1)]);
  }
  throw new Error(`${id} was never taken`);
}

it("each event is booked once, though the service and the sidecar are killed while it comes", async () => {
  const ids = Array.from({ length: EVENTS }, (_, n) => `evt_${n}`);
  const senders = ids.map(async (id, n) => {
    await pause((n * KILLS * BETWEEN_KILLS_MS) / EVENTS);
    await deliverUntilTaken(id);
  });
  for (let n = 0; n < KILLS; n++) {
    await pause(BETWEEN_KILLS_MS);
    await killed(service);
    await startService();
    await pause(BETWEEN_KILLS_MS);
    sidecar.signal("SIGKILL");
    await sidecar.exited;
    await startAgain();
  }
  await Promise.all(senders);
  const books = openBooks(place("books"));
  const count = (table: string) => books.prepare(`SELECT count(*) AS n FROM ${table}`).get()?.n;
  expect([count("events"), books.prepare("SELECT balance FROM account").get()?.balance]).toEqual([
    EVENTS,
    EVENTS * AMOUNT,
  ]);
  const calls = count("calls");
  expect(await Promise.all(ids.map(deliver))).toEqual(ids.map(() => 200));
  expect(count("calls")).toBe(calls);
  books.close();
});
