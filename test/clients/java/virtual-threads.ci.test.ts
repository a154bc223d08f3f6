import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { openReference } from "../../support/reference-store.ts";
import { serveStore } from "../../support/sidecar.ts";
import { build, execute, HAS_JAVA, JAVA_MS_MAX, javaCommand, ROOT } from "./java.ts";

describe.skipIf(!HAS_JAVA)("virtual threads that wait for a carrier (skipped without Java)", () => {
  beforeAll(() => build(), JAVA_MS_MAX);

  async function outputOf(...args: readonly string[]): Promise<string> {
    const [java, ...options] = javaCommand("BusyCarrier", "io.github.onceward");
    return (await execute(ROOT, {}, java, ...options, ...args)).trim();
  }

  it("do not block the network thread at a lock", { timeout: 120_000 }, async () => {
    expect(await outputOf("lock")).toBe("left");
  });

  it("get a lock although they are interrupted, and stay interrupted", { timeout: 120_000 }, async () => {
    expect(await outputOf("interrupt")).toBe("interrupted: true");
  });

  it("keep the lease of an attempt that they have not seen yet", { timeout: 120_000 }, async () => {
    const served = await serveStore((await openReference()).store);
    onTestFinished(() => served.stop());
    expect(await outputOf("lease", served.address)).toBe("IN_PROGRESS first first");
  });
});
