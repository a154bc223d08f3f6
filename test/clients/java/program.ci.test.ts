import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { blockOf, page } from "../../docs/followed.ts";
import { startInbox } from "./inbox.ts";
import { build, HAS_JAVA, JAVA_MS_MAX, maven } from "./java.ts";
import { startSecuredSidecars } from "./secured.ts";
import { startServers } from "./servers.ts";

let servers: readonly { readonly env: Record<string, string>; stop(): Promise<void> }[] = [];
beforeAll(async () => {
  if (!HAS_JAVA) return;
  await build("spring", "kafka");
  servers = await Promise.all([startSecuredSidecars(), startInbox(), startServers()]);
}, JAVA_MS_MAX);
afterAll(async () => {
  for (const server of servers) await server.stop();
});

describe.skipIf(!HAS_JAVA)("Java's client beside a sidecar (skipped where a JDK or Maven is not installed)", () => {
  it("passes its tests, and javac and the format have nothing to find", { timeout: JAVA_MS_MAX }, async () => {
    const env = Object.assign({}, ...servers.map((server) => server.env));
    const onlyTests = ["-Dmaven.main.skip", "-Dmaven.resources.skip", "-DskipTests=false"];
    const printed = await maven(env, "test", "spotless:check", "-Ptests,spring,kafka", ...onlyTests);
    expect(printed).not.toContain("WARNING");
  });
});

it("the documented Spring endpoint is the one that the starter's tests run", () => {
  const endpoint = /```java\n([\s\S]*?)```/.exec(page("clients/java/spring.md"))?.[1];
  const tested = "test/clients/java/spring/src/test/java/io/github/onceward/test/spring/ShopController.java";
  expect(page(tested)).toContain(endpoint);
});

it("the documented retried method is the one that the starter's tests run", () => {
  const tested = page("test/clients/java/spring/src/test/java/io/github/onceward/test/spring/RestoreEntitiesTest.java");
  expect(tested.replace(/^ {4}/gm, "")).toContain(blockOf(page("clients/java/spring.md"), "retried"));
});
