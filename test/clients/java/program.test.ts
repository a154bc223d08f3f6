import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { HAS_JAVA, JAVA_MS_MAX, maven } from "./java.ts";
import { startServers } from "./servers.ts";

let servers: Awaited<ReturnType<typeof startServers>> | undefined;
beforeAll(async () => {
  if (HAS_JAVA) servers = await startServers();
}, JAVA_MS_MAX);
afterAll(() => servers?.stop());

describe.skipIf(!HAS_JAVA)("Java's client beside a sidecar (skipped where a JDK or Maven is not installed)", () => {
  it("passes its tests, and javac and the format have nothing to find", { timeout: JAVA_MS_MAX }, async () => {
    const printed = await maven(servers?.env ?? {}, "verify", "-Pspring", "-DskipTests=false");
    expect(printed).not.toContain("WARNING");
  });
});
