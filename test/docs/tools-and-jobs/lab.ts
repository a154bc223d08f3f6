/** Runs the recipes for the AI SDK, BullMQ and Celery from their pages, and gives all three one interface. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { CLIENT, pythonWithTools } from "../../clients/python/python.ts";
import { openPackage } from "../../clients/typescript/libraries.ts";
import { startProvider } from "../../examples/agent/provider.ts";
import { RedisServer } from "../../support/redis-server.ts";
import { killAll, type SidecarProcess, spawnSidecar } from "../../support/sidecar.ts";
import { blockOf, page } from "../followed.ts";

export const RECIPES = ["the AI SDK", "BullMQ", "Celery"] as const;
export type Recipe = (typeof RECIPES)[number];
export type Lab = Awaited<ReturnType<typeof openLab>>;

/** What a job returned, or what a model read last. */
type Ending = { readonly id: string } | { readonly error: string };
type Command = readonly [string, ...string[]];

const CELERY_RECIPE = blockOf(page("clients/python/frameworks.md"), "celery");

/** The pages' TypeScript files, with the import that the example's README tells users to change. */
function writeRecipes(folder: string): void {
  const refunds = page("examples/agent/refunds.ts").replace(/"\.\.\/.*\/index\.ts"/, '"@onceward/client"');
  writeFileSync(join(folder, "refunds.ts"), refunds);
  writeFileSync(join(folder, "tool.ts"), blockOf(page("docs/agents.md"), "tool.ts"));
  writeFileSync(join(folder, "processor.ts"), blockOf(page("docs/queues.md"), "processor.ts"));
}

function linesOf(programs: readonly SidecarProcess[], word: string): string[] {
  return programs.flatMap((one) => one.stdout().match(new RegExp(`(?<=^${word} ).*(?=\\n)`, "gm")) ?? []);
}

export async function openLab() {
  const libraries = await openPackage(join(import.meta.dirname, "libraries"));
  writeRecipes(libraries.path);
  const python = await pythonWithTools();
  const redis = await RedisServer.start({ tcp: true });
  const provider = await startProvider();
  const node = (file: string): Command => [process.execPath, join(libraries.path, file)];
  const celery = ["-m", "celery", "-A", "tasks", "worker", "-c", "2", "--without-mingle", "--without-gossip"];
  const commands: Record<Recipe, { caller: Command; worker?: Command }> = {
    "the AI SDK": { caller: node("agent.ts") },
    BullMQ: { caller: node("producer.ts"), worker: node("worker.ts") },
    Celery: { caller: [python, "-m", "tasks"], worker: [python, ...celery] },
  };

  /** One test's order, queue and processes. */
  function open(recipe: Recipe, order: string, sidecar: string) {
    const { caller, worker } = commands[recipe];
    const programs: SidecarProcess[] = [];
    const env = {
      ONCEWARD_ADDRESS: sidecar,
      PROVIDER_URL: provider.url,
      REDIS_PORT: String(redis.port),
      QUEUE: order,
      RECIPE: CELERY_RECIPE,
      PYTHONPATH: `${CLIENT.PYTHONPATH}:${import.meta.dirname}`,
      PYTHONDONTWRITEBYTECODE: "1",
    };
    function spawn(command: Command): SidecarProcess {
      const program = spawnSidecar(env, command);
      programs.push(program);
      return program;
    }
    return {
      order,
      /** An agent has no worker: its own process runs the tool. */
      startWorker: (...args: string[]) => void (worker && spawn([...worker, ...args])),
      /** Requests the refund `count` times concurrently. Resolves to no ending if the caller is killed. */
      async call(count = 1, ...args: string[]): Promise<Ending[]> {
        const program = spawn([...caller, order, String(count), ...args]);
        await program.exited;
        return linesOf([program], "ended").map((line) => JSON.parse(line));
      },
      /** Requests the refund in a chat, and resolves to the last message that the model reads in the next turn. */
      async chat(): Promise<string | undefined> {
        const program = spawn([...node("chat.ts"), order]);
        await program.exited;
        return linesOf([program], "ended")[0];
      },
      /** The process id of each run of the recipe so far. */
      tries: () => linesOf(programs, "try").map(Number),
      output: () => programs.map((one) => one.stdout() + one.stderr()).join("\n"),
      /** Celery's pool dies with its parent. */
      async close() {
        for (const program of programs) program.signal("SIGKILL");
        await Promise.all(programs.map(({ exited }) => exited));
      },
    };
  }

  async function close() {
    await killAll();
    provider.close();
    await redis.remove();
    libraries.remove();
  }

  return { path: libraries.path, provider, open, close };
}
