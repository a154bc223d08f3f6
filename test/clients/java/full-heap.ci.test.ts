import { beforeAll, describe, expect, it } from "vitest";
import { build, execute, HAS_JAVA, JAVA_MS_MAX, javaCommand, ROOT } from "./java.ts";

describe.skipIf(!HAS_JAVA)("the Java client's timer (skipped without Java)", () => {
  beforeAll(() => build(), JAVA_MS_MAX);

  it("continues after the application ran out of memory", { timeout: 120_000 }, async () => {
    const [java, ...options] = javaCommand("FullHeap", "io.github.onceward");
    expect(await execute(ROOT, {}, java, "-Xmx16m", ...options)).toBe("both ran\n");
  });
});
