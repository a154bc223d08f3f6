/** Builds the consumers that the Kafka tests run. */
import { globSync } from "node:fs";
import { join } from "node:path";
import { CACHE } from "../../../scripts/support/cache.ts";
import { execute } from "../../clients/go/go.ts";
import { build, execute as executeIn, QUICK_JVM, ROOT } from "../../clients/java/java.ts";
import { CLIENT, pythonWithTools } from "../../clients/python/python.ts";
import type { Program } from "../lab.ts";

export const JAVA_CLASS_PATH = ["classes", "lib/*"]
  .map((name) => join(import.meta.dirname, "java/target", name))
  .join(":");

let built: Promise<unknown> | undefined;

export function buildJava(): Promise<unknown> {
  built ??= build("kafka");
  return built;
}

async function java(name: string): Promise<Program> {
  await buildJava();
  return {
    command: ["java", ...QUICK_JVM, "-Xmx192m", "-cp", JAVA_CLASS_PATH, `io.github.onceward.test.kafka.${name}`],
  };
}

export const ADAPTERS = {
  java: () => java("PlainConsumers"),
  spring: () => java("SpringConsumers"),
  python: async (): Promise<Program> => ({
    command: [await pythonWithTools(), "-u", join(import.meta.dirname, "consumers.py")],
    env: CLIENT,
  }),
};

export const JAVA_BATCHED = async (): Promise<Program> => ({ ...(await ADAPTERS.java()), env: { BATCHED: "1" } });

export async function PYTHON_BATCHED(): Promise<Program> {
  return { ...(await ADAPTERS.python()), env: { ...CLIENT, BATCHED: "1" } };
}

/** Compiles the Java client and `PlainConsumers` of a release's tree into the folder `classes`. */
export async function releasedJava(tree: string, classes: string): Promise<Program> {
  await buildJava();
  const folders = ["clients/java/onceward-client/src/main/java", "test/queues/kafka/java/src/main/java"];
  const jars = globSync(join(import.meta.dirname, "java/target/lib/*.jar")).filter(
    (jar) => !/onceward-client/.test(jar),
  );
  const name = "io.github.onceward.test.kafka.PlainConsumers";
  const source = `${folders[1]}/${name.replaceAll(".", "/")}.java`;
  const options = ["-proc:none", "-cp", jars.join(":"), "-sourcepath", folders.join(":"), "-d", classes];
  await executeIn(tree, {}, "java", ...QUICK_JVM, "com.sun.tools.javac.Main", ...options, source);
  return { command: ["java", ...QUICK_JVM, "-Xmx192m", "-cp", [classes, ...jars].join(":"), name] };
}

export const RECIPES = {
  async go(): Promise<Program> {
    const program = join(CACHE, "kafka-recipe");
    await execute({ folder: "examples/queues/kafka-go" }, "go", "build", "-o", program, ".");
    return { command: [program] };
  },
  typescript: async (): Promise<Program> => ({
    command: [process.execPath, join(ROOT, "examples/queues/kafka.ts")],
  }),
};

export const CONTROL: Program = { command: [process.execPath, join(import.meta.dirname, "control.ts")] };
