import { expect } from "vitest";
import { LAYOUT_KEY, LOSSES_KEY, TOKEN_KEY, UPGRADED_KEY } from "../../src/store/embedded/keys.ts";
import { DAY } from "./commands.ts";
import type { EmbeddedHarness } from "./embedded-harness.ts";

/** How often the sweep of these tests looks, ms. */
export const SWEEP_EVERY_MS = 10;

/** Longer than anything is kept by default. */
export const LONG = 400 * DAY;

/** What is never swept. */
export const FOR_EVER = [LAYOUT_KEY, LOSSES_KEY, TOKEN_KEY, UPGRADED_KEY].map((key) => key.toString("latin1")).sort();

/** Waits until the keys on disk are as asked; they are those of the sweep's own doing. */
export async function keysBecome(harness: EmbeddedHarness, check: (keys: readonly string[]) => boolean): Promise<void> {
  await expect.poll(async () => check(await harness.keys()), { timeout: 20_000, interval: 20 }).toBe(true);
}

export async function nothingIsLeft(harness: EmbeddedHarness): Promise<void> {
  await keysBecome(harness, (keys) => keys.join() === FOR_EVER.join());
}

export async function beginningWith(harness: EmbeddedHarness, letter: string): Promise<string[]> {
  return (await harness.keys()).filter((key) => key.startsWith(letter));
}

export function sweptTwice(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 5 * SWEEP_EVERY_MS));
}
