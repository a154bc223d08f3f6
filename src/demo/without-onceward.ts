/** The same service without onceward, as it is often written. Each way goes wrong in its own way. */
import { access, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Ledger } from "./ledger.ts";
import type { Answer, Webhook } from "./webhooks.ts";

export interface NaiveService {
  readonly ledger: Ledger;
  /** Names that all workers have marked. */
  readonly marks: Marks;
}

/** Does whatever comes: an event that is sent three times happens three times. */
export async function runIt(webhook: Webhook, { ledger }: NaiveService): Promise<Answer> {
  return { kind: "done", receipt: await ledger.append(webhook) };
}

/** Two workers may both look before either has marked, and one that is killed after the effect has marked nothing. */
export async function lookRunMark(webhook: Webhook, { ledger, marks }: NaiveService): Promise<Answer> {
  if (await marks.has(webhook.id)) return { kind: "done", skipped: "skipped" };
  const receipt = await ledger.append(webhook);
  await marks.add(webhook.id);
  return { kind: "done", receipt };
}

/** A worker that is killed before the effect has marked what never happens: everybody else skips it. */
export async function markRun(webhook: Webhook, { ledger, marks }: NaiveService): Promise<Answer> {
  if (!(await marks.add(webhook.id))) return { kind: "done", skipped: "skipped" };
  return { kind: "done", receipt: await ledger.append(webhook) };
}

/** An event that is skipped for being late is lost, though no later event says the same. */
export async function skipOlder(webhook: Webhook, { ledger, marks }: NaiveService): Promise<Answer> {
  const { stream, number } = webhook.place ?? { stream: webhook.id, number: 1 };
  const numbers = (await marks.all()).map((mark) => mark.split("."));
  if (numbers.some(([of, latest]) => of === stream && Number(latest) >= number)) {
    return { kind: "done", skipped: "skipped-older" };
  }
  await marks.add(`${stream}.${number}`);
  return { kind: "done", receipt: await ledger.append(webhook) };
}

/** A table with a unique index; here a folder with an empty file for each mark. */
export class Marks {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  has(name: string): Promise<boolean> {
    return succeeds(access(join(this.#folder, name)));
  }

  /** False if somebody else has marked it first. */
  add(name: string): Promise<boolean> {
    return succeeds(writeFile(join(this.#folder, name), "", { flag: "wx" }));
  }

  all(): Promise<string[]> {
    return readdir(this.#folder);
  }
}

function succeeds(done: Promise<void>): Promise<boolean> {
  return done.then(
    () => true,
    () => false,
  );
}
