/** Builds the consumers that the Kafka tests run. */
import { join } from "node:path";
import { CACHE } from "../../../scripts/support/cache.ts";
import { execute } from "../../clients/go/go.ts";
import { build, QUICK_JVM, ROOT } from "../../clients/java/java.ts";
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
