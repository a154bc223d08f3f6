/** Builds the files of a release. Each function writes into the folder `out` and returns the names of its files. */
import { cpSync, existsSync, globSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import manifest from "../../package.json" with { type: "json" };
import { onPath } from "./apt.ts";
import { HELM_4 } from "./kubernetes.ts";
import { ownNode } from "./own-node.ts";
import { NATIVE } from "./packages.ts";
import { Failed, ROOT, type RunOptions, run } from "./run.ts";

const { version } = manifest;
/** Long enough for Maven's first downloads on a busy machine. */
const STEP_MINUTES_MAX = 10;
const MAVEN_GROUP = "io/github/onceward";
export const JAVA_SOURCES = ["clients/java", "proto", "test/clients/java/pom.xml"];

function step(command: string, args: readonly string[], place: Pick<RunOptions, "cwd" | "env"> = {}): string {
  const { ok, output } = run(command, args, { output: "pipe", minutesMax: STEP_MINUTES_MAX, ...place });
  if (!ok) throw new Failed(`${command} ${args.join(" ")} failed:\n${output.trimEnd()}`);
  return output;
}

async function inTemporaryFolder(build: (folder: string) => string[] | Promise<string[]>): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), "onceward-release-"));
  try {
    return await build(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Copies parts of the checkout without what git ignores, so that no output of an earlier build is released. */
function copySources(to: string, ...paths: readonly string[]): void {
  const listed = step("git", ["ls-files", "-z", "--cached", "--others", "--exclude-standard", ...paths]);
  for (const file of listed.split("\0")) {
    if (file !== "" && existsSync(join(ROOT, file))) cpSync(join(ROOT, file), join(to, file));
  }
}

/** Archives a folder without the owner of its files. */
function archive(out: string, file: string, entry: string): string[] {
  const isBsd = step("tar", ["--version"]).includes("bsdtar"); // as on macOS
  const flags = isBsd ? ["--uid=0", "--gid=0", "--no-xattrs", "--no-mac-metadata"] : ["--owner=0", "--group=0"];
  step("tar", ["-czf", join(out, file), ...flags, "--numeric-owner", basename(entry)], { cwd: dirname(entry) });
  return [file];
}

/** The sidecar with the Node that runs this script. The file is written to `out` only if its contents serve a call. */
function packArchive(out: string): Promise<string[]> {
  ownNode(); // fails with a plain message, before the build does
  return inTemporaryFolder((folder) => {
    const file = archiveFile(`${process.platform}-${process.arch}`);
    const top = join(folder, basename(file, ".tar.gz"));
    step(process.execPath, ["scripts/build.ts", "--archive", `--out=${join(top, "lib")}`]);
    for (const name of ["THIRD-PARTY.txt", "sbom.cdx.json"]) renameSync(join(top, "lib", name), join(top, name));
    for (const path of ["LICENSE", "scripts/bin/onceward"]) cpSync(join(ROOT, path), join(top, basename(path)));
    step("chmod", ["-R", "u=rwX,go=rX", top]);
    archive(folder, file, top);
    rmSync(top, { recursive: true });
    step("tar", ["-xzf", file], { cwd: folder });
    const trial = [process.execPath, join(ROOT, "scripts/publish/start-and-call.ts"), "onceward", "serve"];
    step("env", ["-i", `PATH=${top}`, ...trial], { cwd: folder });
    cpSync(join(folder, file), join(out, file));
    return [file];
  });
}

/** @param platform such as `linux-x64` */
export function archiveFile(platform: string): string {
  return `onceward-${version}-${platform}.tar.gz`;
}

/** The package's own scripts build it. */
function packNpm(out: string, folder: string, name: string): string[] {
  step("npm", ["pack", folder, "--pack-destination", out]);
  return [`${name}-${version}.tgz`];
}

/** Repacks the package with a manifest that omits the bundled libraries, so that npm does not install them again. */
function packSidecar(out: string): Promise<string[]> {
  return inTemporaryFolder((folder) => {
    step("tar", ["-xzf", ...packNpm(folder, ROOT, "onceward")], { cwd: folder });
    const dependencies = Object.fromEntries(NATIVE.map((name) => [name, manifest.dependencies[name]]));
    // The scripts need a checkout, and npm would run `prepare` again.
    const released = {
      ...manifest,
      dependencies,
      devDependencies: undefined,
      scripts: undefined,
      workspaces: undefined,
    };
    writeFileSync(join(folder, "package/package.json"), `${JSON.stringify(released, null, 2)}\n`);
    return packNpm(out, join(folder, "package"), "onceward");
  });
}

export function packTypescript(out: string): string[] {
  return packNpm(out, join(ROOT, "clients/typescript"), "onceward-client");
}

/** @param env variables for pip, such as where it finds the build backend */
export function packPython(out: string, env: Readonly<Record<string, string>> = {}): Promise<string[]> {
  return inTemporaryFolder((folder) => {
    copySources(folder, "clients/python");
    const wheel = ["wheel", "--no-deps", "--wheel-dir", out, join(folder, "clients/python")];
    // A virtual environment has pip even where the system's Python does not.
    step("python3", ["-m", "venv", join(folder, "venv")]);
    step(join(folder, "venv/bin/pip"), wheel, { env });
    return [`onceward-${version}-py3-none-any.whl`];
  });
}

/** All Go modules, in a folder `onceward-go` that GOPROXY can name. */
export function packGo(out: string): Promise<string[]> {
  return inTemporaryFolder((folder) => {
    const [sources, proxy] = [join(folder, "sources"), join(folder, "onceward-go")];
    copySources(sources, "gen/go", "clients/go");
    const modules = globSync("**/go.mod", { cwd: sources }).map(dirname);
    for (const module of modules) cpSync(join(ROOT, "LICENSE"), join(sources, module, "LICENSE"));
    const place = { cwd: join(ROOT, "scripts/go-modules"), env: { GOWORK: "off" } };
    step("go", ["run", ".", `v${version}`, sources, proxy, ...modules], place);
    return archive(out, `onceward-go-${version}.tar.gz`, proxy);
  });
}

function packJava(out: string): Promise<string[]> {
  return inTemporaryFolder((folder) => {
    copySources(folder, ...JAVA_SOURCES);
    return packJavaCopy(out, folder);
  });
}

/** Builds a copy of {@link JAVA_SOURCES}, and archives its POMs and jars in the layout of a Maven repository. */
export function packJavaCopy(out: string, copy: string, env: Readonly<Record<string, string>> = {}): Promise<string[]> {
  const project = join(copy, "clients/java");
  step("mvn", ["--batch-mode", "--quiet", "package"], { cwd: project, env });
  return inTemporaryFolder((repository) => {
    const place = (file: string, artifact: string, extension: string) =>
      cpSync(
        join(project, file),
        join(repository, MAVEN_GROUP, artifact, version, `${artifact}-${version}${extension}`),
      );
    place("pom.xml", "onceward-parent", ".pom");
    for (const module of globSync("*/pom.xml", { cwd: project }).map(dirname)) {
      place(`${module}/pom.xml`, module, ".pom");
      place(`${module}/target/${module}-${version}.jar`, module, ".jar");
    }
    return archive(out, `onceward-java-${version}.tar.gz`, join(repository, "io"));
  });
}

export const CHARTS = ["onceward-lib", "onceward"];

/** In a subfolder, because the chart's archive has the same name as the sidecar's package. */
export function chartFile(chart: string): string {
  return `charts/${chart}-${version}.tgz`;
}

/** Returns the path of Helm, which is downloaded if it is missing. */
export async function findHelm(): Promise<string> {
  const helm = onPath("helm") ?? HELM_4.helm;
  if (helm === HELM_4.helm) await HELM_4.install();
  return helm;
}

function packCharts(out: string): Promise<string[]> {
  return inTemporaryFolder(async (folder) => {
    const helm = await findHelm();
    copySources(folder, "charts");
    mkdirSync(join(out, "charts"), { recursive: true });
    // With an empty configuration, Helm contacts none of the user's chart repositories.
    const env = { HELM_CONFIG_HOME: folder, HELM_CACHE_HOME: folder, HELM_DATA_HOME: folder };
    return CHARTS.map((chart) => {
      const args = ["package", join(folder, "charts", chart), "--dependency-update"];
      step(helm, [...args, "--destination", join(out, "charts")], { env });
      return chartFile(chart);
    });
  });
}

interface Part {
  pack(out: string): string[] | Promise<string[]>;
  /** Completes the sentence "It needs …". */
  readonly needs: string;
  /** Built only if it is named, because its contents depend on the machine and on the Node that runs the script. */
  readonly onRequest?: true;
}

export const PARTS: Readonly<Record<string, Part>> = {
  sidecar: { pack: packSidecar, needs: "`npm ci`" },
  typescript: { pack: packTypescript, needs: "`npm ci`" },
  python: { pack: packPython, needs: "a git checkout, and Python 3.15 or later with venv" },
  go: { pack: packGo, needs: "a git checkout and Go 1.27" },
  java: { pack: packJava, needs: "a git checkout, JDK 25 or later, and Maven 3.10 or later" },
  charts: { pack: packCharts, needs: "a git checkout, and Helm or micromamba" },
  archive: { pack: packArchive, needs: "`npm ci --omit=dev`, and an official build of Node", onRequest: true },
};
