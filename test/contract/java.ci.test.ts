/** The Java client keeps the public API of each release, and reads what that release has stored. */
import { existsSync, globSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { build, execute, HAS_JAVA, JAVA_MS_MAX, maven, QUICK_JVM, TARGET } from "../clients/java/java.ts";
import { startServers } from "../clients/java/servers.ts";
import { freshFolder } from "../support/sidecar.ts";
import { LATEST_RELEASE } from "./releases.ts";
import { ROOT, treeOf } from "./tree.ts";

const COPY_DEPENDENCIES = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies";
const MODULES = "clients/java/onceward-{client,servlet,spring-boot-starter,testing}";
const OPTIONAL_JARS =
  "{spring,opentelemetry,kafka,micrometer,jsr305,reactor,reactive,hibernate,jakarta.persistence}-*.jar";
const STORED = `result released 2026-01-01T00:00:00Z
Declined[by=released, reason=expired]
row released 2026-01-01T00:00:00Z
application/x-www-form-urlencoded released [*]
text/plain released [*]
`;

/** Annotation elements with a default that were added after a release. japicmp mistakes them for abstract methods. */
const ADDED_ELEMENTS: Record<string, string[]> = {};

const libraries = () => globSync(join(TARGET, "lib/*.jar")).filter((jar) => !/onceward-(client|servlet)-/.test(jar));
const currentJars = () => globSync(join(ROOT, MODULES, "target/*.jar"));

const tools = freshFolder();
beforeAll(async () => {
  if (!HAS_JAVA) return;
  await build();
  const pom = join(import.meta.dirname, "java/pom.xml");
  await maven({}, "--file", pom, COPY_DEPENDENCIES, `-DoutputDirectory=${tools.path}`);
}, JAVA_MS_MAX);
afterAll(tools.remove);

for (const release of [LATEST_RELEASE]) {
  const tree = treeOf(release);
  const sources = tree?.path ?? "";
  const folder = freshFolder();
  afterAll(folder.remove);
  if (tree !== undefined && !existsSync(join(sources, "clients/java"))) continue; // released without a Java client
  const skip = !HAS_JAVA || tree === undefined;
  const java = (env: Record<string, string>, ...args: string[]) =>
    execute(folder.path, env, "java", ...QUICK_JVM, ...args);
  const optionalJars = join(tools.path, OPTIONAL_JARS);
  const classPath = () => [...libraries(), ...globSync(optionalJars)].join(":");

  describe(`the Java client of ${release.version}`, { skip, timeout: JAVA_MS_MAX }, () => {
    beforeAll(async () => {
      const files = globSync(join(sources, MODULES, "src/**/*.java"));
      await java({}, "com.sun.tools.javac.Main", "--release", "17", "-cp", classPath(), "-d", "classes", ...files);
      await execute(folder.path, {}, "jar", "cf", "released.jar", "-C", "classes", ".");
    }, JAVA_MS_MAX);

    if (release === LATEST_RELEASE) {
      it("has no source or binary incompatibility with the current one", async () => {
        const jars = ["--old", "released.jar", "--new", currentJars().join(";")];
        const checks = ["--error-on-binary-incompatibility", "--error-on-source-incompatibility"];
        const added = ADDED_ELEMENTS[release.version];
        if (added !== undefined) checks.push("--exclude", added.join(";"));
        const paths = ["--old-classpath", classPath(), "--new-classpath", classPath()];
        const report = await java({}, "-cp", `${tools.path}/*`, "japicmp.JApiCmp", ...jars, ...checks, ...paths);
        expect(report).toContain("io.github.onceward.servlet.IdempotencyKeyFilter");
        expect(report).not.toContain("REMOVED");
      });
    }

    it("writes results, fingerprints, rows and responses that the current one replays", async () => {
      const { env, stop } = await startServers();
      onTestFinished(stop);
      const run = (name: string, jars: string[]) => {
        const path = [...jars, join(TARGET, "classes"), ...libraries()].join(":");
        return java(env, "-cp", path, "io.github.onceward.test.Upgrade", name);
      };
      expect(await run("released", ["released.jar"])).toBe(STORED);
      expect(await run("current", currentJars())).toBe(STORED);
    });
  });
}
