/** For each client, a program that stores results, fingerprints, effect rows and HTTP responses, or replays them. */
import { copyFileSync, existsSync, globSync, mkdirSync } from "node:fs";
import { basename, join } from "node:path";
import { execute, HAS_GO, INTEGRATIONS } from "../clients/go/go.ts";
import { build, HAS_JAVA, maven, QUICK_JVM, TARGET } from "../clients/java/java.ts";
import { pythonWithTools } from "../clients/python/python.ts";
import { freshFolder, startProcess } from "../support/sidecar.ts";
import { saveSnapshot, snapshotFile } from "./snapshots.ts";
import { ROOT } from "./tree.ts";

export const GO_CLIENT = "github.com/onceward/onceward/clients/go";
/** Every Go client is built with this module's requirements, so that they share compiled dependencies. */
export const GO_MODULE = join(ROOT, "test/clients/go");

const COPY_DEPENDENCIES = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies";
const JAVA_MODULES = "clients/java/onceward-{client,servlet,spring-boot-starter,testing}";
const OPTIONAL_JARS =
  "{spring,opentelemetry,kafka,micrometer,jsr305,reactor,reactive,hibernate,jakarta.persistence}-*.jar";

/** Writes a module into `folder` that has the Go client of a tree. */
export async function goModuleWith(tree: string, folder: string): Promise<void> {
  for (const name of ["go.mod", "go.sum"]) copyFileSync(join(GO_MODULE, name), join(folder, name));
  const { Replace }: { Replace: Record<"Old" | "New", { Path: string }>[] } = JSON.parse(
    await execute({ folder }, "go", "mod", "edit", "-json"),
  );
  const client = join(tree, "clients/go");
  const moved = Replace.map(({ Old, New }) => `-replace=${Old.Path}=${join(GO_MODULE, New.Path)}`);
  const modules = ["", ...INTEGRATIONS.map((name) => `/${name}`)].filter((name) => existsSync(client + name));
  const replaced = modules.map((name) => `-replace=${GO_CLIENT}${name}=${client}${name}`);
  await execute({ folder }, "go", "mod", "edit", ...moved, ...replaced);
}

const javaLibraries = () =>
  globSync(join(TARGET, "lib/*.jar")).filter((jar) => !/onceward-(client|servlet)-/.test(jar));
export const currentJars = () => globSync(join(ROOT, JAVA_MODULES, "target/*.jar"));

/** Builds today's Java modules, and copies the jars of java/pom.xml into the folder's `tools/`. */
async function prepareJava(folder: string): Promise<void> {
  await build();
  const output = `-DoutputDirectory=${join(folder, "tools")}`;
  await maven({}, "--file", join(import.meta.dirname, "java/pom.xml"), COPY_DEPENDENCIES, output);
}

/** Compiles the Java client of a tree into `folder`, which also gets `tools/`. */
export async function compileJava(tree: string, folder: string) {
  await prepareJava(folder);
  const [tools, classes] = [join(folder, "tools"), join(folder, "classes")];
  const classPath = [...javaLibraries(), ...globSync(join(tools, OPTIONAL_JARS))].join(":");
  const options = ["-cp", classPath, "-d", classes];
  const files = globSync(join(tree, JAVA_MODULES, "src/**/*.java"));
  await execute({ folder }, "java", ...QUICK_JVM, "com.sun.tools.javac.Main", ...options, ...files);
  return { classes, classPath };
}

interface Run {
  /** The effects return it. */
  readonly name: "old" | "new";
  readonly address: string;
  /** Has the SQLite file of the effect rows. */
  readonly folder: string;
  /** The name of the release's folder in stored/, if the store is a recording. */
  readonly version?: string;
}

/** Resolves to what the program printed. */
export type Program = (run: Run) => Promise<string>;

interface Client {
  readonly isInstalled: boolean;
  /** Builds the program with the client of a tree, in an empty folder. */
  build(tree: string, folder: string): Promise<Program>;
  /** What the program prints if it replays all of the old run. */
  replayed(version?: string): string;
}

const databaseOf = ({ folder }: Run) => join(folder, "effects.db");
const placeOf = ({ address, folder }: Run, env = {}) => ({ folder, env: { ONCEWARD_ADDRESS: address, ...env } });

/** Later clients mark a result as not replayable if its fingerprint has no readable fields. */
const fingerprintsOf = (version = "") => [
  ...["plain", "with getters"],
  ...(version === "0.1.0-b3cb2b8" ? ["without readable fields"] : []),
];

export const CLIENTS = {
  typescript: {
    isInstalled: true,
    build: async (tree) => (run) => {
      const args = [tree, run.name, databaseOf(run), ...fingerprintsOf(run.version)];
      return execute(placeOf(run), process.execPath, join(import.meta.dirname, "typescript-program.ts"), ...args);
    },
    replayed: (version) =>
      [
        ...fingerprintsOf(version).map((key) => [key, { run: "old", at: new Date(0) }]),
        ["rows", "old", "old"],
        [201, "/old", "true", "old"],
      ]
        .map((line) => `${JSON.stringify(line)}\n`)
        .join(""),
  },
  python: {
    isInstalled: true,
    async build(tree) {
      const [python, program] = [await pythonWithTools(), join(import.meta.dirname, "python_stored.py")];
      const env = { PYTHONPATH: join(tree, "clients/python/src") };
      return (run) => execute(placeOf(run, env), python, program, databaseOf(run));
    },
    replayed: () => "0\n",
  },
  go: {
    isInstalled: HAS_GO,
    async build(tree, folder) {
      await goModuleWith(tree, folder);
      const program = join(folder, "program");
      await execute({ folder }, "go", "build", "-o", program, join(import.meta.dirname, "go-program/main.go"));
      return (run) => execute(placeOf(run), program, run.name, databaseOf(run));
    },
    replayed: () => "old <nil>\n0 old\nmap[fee:1.5 run:old]\nold\nold\n201 /old old\n201 /old old\n",
  },
  java: {
    isInstalled: HAS_JAVA,
    async build(tree, folder) {
      const client =
        tree === ROOT ? await prepareJava(folder).then(currentJars) : [(await compileJava(tree, folder)).classes];
      const sqlite = globSync(join(folder, "tools/sqlite-jdbc-*.jar"));
      const path = [...client, join(TARGET, "classes"), ...javaLibraries(), ...sqlite].join(":");
      const args = [...QUICK_JVM, "-cp", path, "io.github.onceward.test.Upgrade"];
      return (run) =>
        execute(placeOf(run, { TEST_DATABASES: `jdbc:sqlite:${databaseOf(run)}` }), "java", ...args, run.name);
    },
    replayed: () => `result old 2026-01-01T00:00:00Z
Declined[by=old, reason=expired]
row old 2026-01-01T00:00:00Z
application/x-www-form-urlencoded old [*]
text/plain old [*]
`,
  },
} satisfies Record<string, Client>;

export type Language = keyof typeof CLIENTS;
export const LANGUAGES = Object.keys(CLIENTS) as Language[]; // the object has no other keys

/** Records what a tree's client stores through that tree's sidecar, in a release's folder. */
export async function saveClient(language: Language, { tree, folder }: Record<"tree" | "folder", string>) {
  const temporary = freshFolder();
  const [built, contents] = [join(temporary.path, "built"), join(temporary.path, "contents")];
  for (const path of [built, contents]) mkdirSync(path);
  try {
    const program = await CLIENTS[language].build(tree, built);
    const command = [process.execPath, join(tree, "src/main.ts"), "serve"] as const;
    const sidecar = await startProcess({ ONCEWARD_STORE: `embedded:${contents}/embedded` }, command);
    const run = { name: "old", address: sidecar.ready.listen, folder: contents, version: basename(folder) } as const;
    await program(run).finally(() => sidecar.signal("SIGTERM"));
    await sidecar.exited;
    saveSnapshot(contents, snapshotFile(folder, `${language}-client`));
  } finally {
    temporary.remove();
  }
}
