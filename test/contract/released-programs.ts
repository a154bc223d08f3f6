/** Builds test programs of the latest release with that release's Go and Java clients. */
import { join } from "node:path";
import { execute } from "../clients/go/go.ts";
import { QUICK_JVM } from "../clients/java/java.ts";
import { compileJava } from "./clients.ts";
import { releasedPath } from "./tree.ts";

type Command = readonly [string, ...string[]];

/** Builds a package of one of the release's Go modules into `folder`. */
export async function releasedGo(
  folder: string,
  { module, name }: Record<"module" | "name", string>,
): Promise<Command> {
  const program = join(folder, "released-go");
  await execute({ folder: releasedPath(module) }, "go", "build", "-buildvcs=false", "-o", program, name);
  return [program];
}

/** Compiles the release's Java client, and one of its test programs, into `folder`. */
export async function releasedJava(folder: string, name: string): Promise<Command> {
  const { classes, classPath } = await compileJava(releasedPath(), folder);
  const [sources, path] = [releasedPath("test/clients/java/src/main/java"), `${classes}:${classPath}`];
  const options = ["-proc:none", "-cp", path, "-sourcepath", sources, "-d", classes];
  const file = join(sources, `io/github/onceward/test/${name}.java`);
  await execute({ folder }, "java", ...QUICK_JVM, "com.sun.tools.javac.Main", ...options, file);
  return ["java", ...QUICK_JVM, "-Xmx192m", "-cp", path, `io.github.onceward.test.${name}`];
}
