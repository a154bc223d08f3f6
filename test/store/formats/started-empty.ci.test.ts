/** The mark of a store that was created empty, with which the proxy skips the lookup of old addresses. */
import { describe, expect, it } from "vitest";
import { backupFile, copy, embedded, readySidecar, redis, runEffects } from "../../copy/lab.ts";
import { ready, STORES } from "./lab.ts";

async function startedEmpty(url: string): Promise<boolean> {
  const store = await ready(url, "none");
  const mark = store.formats.startedEmpty();
  await store.close();
  return mark;
}

async function backup(): Promise<string> {
  const [from, file] = [embedded(), backupFile()];
  const sidecar = await readySidecar(from);
  await runEffects(sidecar, 1);
  await sidecar.stop();
  await copy(from, file);
  return file;
}

describe.each(Object.entries(STORES))("%s", (kind, newStore) => {
  it("is marked when a sidecar creates it, until a merge", async () => {
    const url = await newStore();
    expect([await startedEmpty(url), await startedEmpty(url)]).toEqual([true, true]);
    await copy(await backup(), url, "--merge");
    expect(await startedEmpty(url)).toBe(false);
  });

  it("is not marked if a copy has filled it", async () => {
    const url = await newStore();
    await copy(await backup(), url);
    expect(await startedEmpty(url)).toBe(false);
  });

  if (kind === "embedded") return;

  it("is not marked if a merge has filled it before the first sidecar", async () => {
    const url = await newStore();
    await copy(await backup(), url, "--merge");
    expect(await startedEmpty(url)).toBe(false);
  });
});

it("a serving embedded store loses the mark in a merge", async () => {
  const store = await ready(embedded(), "none");
  await (await store.own?.mergeTarget())?.finish((losses) => losses);
  expect(store.formats.startedEmpty()).toBe(false);
});

it("a Redis store is not marked after a loss, which a merge usually follows", async () => {
  const server = await redis();
  const store = await ready(server.url(), "none");
  await server.client().flushall();
  await server.client().call("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes");
  await expect.poll(() => store.status().gaps, { timeout: 60_000 }).toHaveLength(1);
  expect(await startedEmpty(server.url())).toBe(false);
});
