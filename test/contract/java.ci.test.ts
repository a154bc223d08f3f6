/** The Java client keeps the public API of the latest release. */
import { expect, it, onTestFinished } from "vitest";
import { execute, HAS_JAVA, JAVA_MS_MAX, QUICK_JVM } from "../clients/java/java.ts";
import { freshFolder } from "../support/sidecar.ts";
import { BREAKS, HOW_TO_BREAK } from "./breaks.ts";
import { compileJava, currentJars } from "./clients.ts";
import { LATEST_RELEASE } from "./releases.ts";
import { treeOf } from "./tree.ts";

const tree = treeOf(LATEST_RELEASE);

it(`the Java client keeps the source and binary API of ${LATEST_RELEASE.version}, except for deliberate breaks`, {
  skip: !HAS_JAVA || tree === undefined,
  timeout: JAVA_MS_MAX,
}, async () => {
  const { path, remove } = freshFolder();
  onTestFinished(remove);
  const { classes, classPath } = await compileJava(tree!.path, path);
  await execute(path, {}, "jar", "cf", "released.jar", "-C", classes, ".");
  const args = [
    ...["--old", "released.jar", "--new", currentJars().join(";")],
    ...["--old-classpath", classPath, "--new-classpath", classPath],
    ...["--error-on-binary-incompatibility", "--error-on-source-incompatibility"],
    ...(BREAKS.java.length > 0 ? ["--exclude", BREAKS.java.join(";")] : []),
  ];
  const report = await execute(path, {}, "java", ...QUICK_JVM, "-cp", "tools/*", "japicmp.JApiCmp", ...args).catch(
    (error) => expect.unreachable(`${error.message}\n${HOW_TO_BREAK}`),
  );
  expect(report).toContain("io.github.onceward.servlet.IdempotencyKeyFilter");
  expect(report, HOW_TO_BREAK).not.toContain("REMOVED");
});
