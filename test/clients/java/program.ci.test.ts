import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { blockOf, page } from "../../docs/followed.ts";
import { type Servers, startJavaServers } from "../servers.ts";
import { build, HAS_JAVA, JAVA_MS_MAX, KEEP_BUILD, MAVEN_TEST, maven } from "./java.ts";

let servers: Servers | undefined;
beforeAll(async () => {
  if (!HAS_JAVA) return;
  await build("spring", "kafka");
  servers = await startJavaServers();
}, JAVA_MS_MAX);
afterAll(() => servers?.stop());

describe.skipIf(!HAS_JAVA)("Java's client beside a sidecar (skipped where a JDK or Maven is not installed)", () => {
  it("passes its tests, and javac and the format have nothing to find", { timeout: JAVA_MS_MAX }, async () => {
    const printed = await maven({ ...servers?.env }, ...MAVEN_TEST, "spotless:check", ...KEEP_BUILD);
    expect(printed).not.toContain("WARNING");
  });
});

it("the documented Spring endpoint is the one that the starter's tests run", () => {
  const endpoint = /```java\n([\s\S]*?)```/.exec(page("clients/java/spring.md"))?.[1];
  const tested = "test/clients/java/spring/src/test/java/io/github/onceward/test/spring/ShopController.java";
  expect(page(tested)).toContain(endpoint);
});

it("the documented rate limiters and logins are the tested ones", () => {
  const tested = page("test/clients/java/src/test/java/io/github/onceward/test/ProvidersTest.java");
  const shown = [...page("clients/java/README.md").matchAll(/<!-- limited -->\n```java\n([\s\S]*?)\n```/g)];
  expect(shown).toHaveLength(2);
  for (const [, code = ""] of shown) expect(tested.replace(/^ +/gm, "")).toContain(code);
});

it.each(["access", "listener", "retried"])("the documented example %s is the one that GuideTest runs", (name) => {
  const tested = page("test/clients/java/spring/src/test/java/io/github/onceward/test/spring/GuideTest.java");
  expect(tested.replace(/^ {4}/gm, "")).toContain(blockOf(page("clients/java/spring.md"), name));
});
