/** Finds programs on this machine or gets them from Debian, and lets npm scripts start them by name. */
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, globSync, mkdirSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { findTool, hasTool } from "../../test/support/tools.ts";
import { BIN, canInstall, download, install, isProgram, linkTool, onPath, pathFolders } from "./apt.ts";
import { CACHE } from "./cache.ts";
import { installFromConda } from "./conda.ts";
import { installMaven } from "./maven.ts";
import { Failed, ROOT } from "./run.ts";
import { type DebianProgram, tool, unpack } from "./unpack.ts";

const outputOf = (file: string, ...args: readonly string[]) =>
  spawnSync(file, args, { encoding: "utf8", timeout: 30_000 });

/** @throws {Failed} if `isThere` is still false afterwards */
export function installUnless(isThere: () => boolean, ...packages: readonly string[]): void {
  if (isThere() || (canInstall() && install(...packages) && isThere())) return;
  throw new Failed(`cannot install Debian's packages ${packages.join(", ")}: install them as root`);
}

/** `redis-tools` contains the server as `redis-check-rdb`, which acts according to the name it is started under. */
const REDIS = {
  name: "redis-server",
  file: "redis-check-rdb",
  packages: [
    ["redis-tools", "5:7.0.15-1~deb12u10"],
    ["libatomic1", "12.2.0-14+deb12u1"],
    ["libjemalloc2", "5.3.0-1"],
    ["liblzf1", "3.6-3"],
  ],
} as const satisfies DebianProgram;

/** Needs no root, and does not change the system. */
export async function ensureRedis(): Promise<void> {
  const links = (file: string | undefined) => {
    if (file === undefined) return false;
    linkTool(REDIS.name, file);
    const { stdout } = outputOf(join(BIN, REDIS.name), "--version");
    return Number(/^(?:Redis|Valkey) server v=(\d+)\./.exec(stdout ?? "")?.[1] ?? 0) >= 7;
  };
  if (links(onPath(REDIS.name)) || links(onPath(REDIS.file)) || links(await unpack(REDIS))) return;
  throw new Failed("this system's redis-tools package is too old or does not run");
}

/** Returns the path of `redis-cli`, which the same package has. */
export async function findRedisCli(): Promise<string> {
  return onPath("redis-cli") ?? (await unpack({ ...REDIS, name: "redis-cli", file: "redis-cli" }));
}

/** Debian keeps these programs off the PATH. */
export function linkPostgres(): boolean {
  const installed = onPath("postgres");
  const onThePath = installed === undefined ? [] : [dirname(realpathSync(installed)), dirname(installed)];
  const newestFirst = globSync("/usr/lib/postgresql/*/bin").sort((a, b) => b.localeCompare(a, "en", { numeric: true }));
  const folder = [...newestFirst, ...onThePath].find((one) => hasTool("postgres", [one]));
  if (folder === undefined) return false;
  for (const name of ["initdb", "postgres", "psql"]) linkTool(name, join(folder, name));
  return true;
}

/** Without this file, installing Debian's package creates a database and serves it on port 5432 after every boot. */
const NO_DATABASE = "/etc/postgresql-common/createcluster.d/onceward-tests.conf";

export function ensurePostgres(): void {
  if (linkPostgres()) return;
  if (canInstall()) {
    mkdirSync(dirname(NO_DATABASE), { recursive: true });
    writeFileSync(NO_DATABASE, "create_main_cluster = false\n");
  }
  try {
    installUnless(linkPostgres, "postgresql");
  } finally {
    if (canInstall()) rmSync(NO_DATABASE);
  }
}

/** The package is only unpacked, because installing it would start a service on port 6432. */
export async function ensurePgBouncer(): Promise<void> {
  const packages = [
    ["pgbouncer", "1.18.0-1+deb12u2"],
    ["libc-ares2", "1.18.1-3+deb12u1"],
    ["libevent-2.1-7", "2.1.12-stable-8"],
  ] as const;
  linkTool("pgbouncer", onPath("pgbouncer") ?? (await unpack({ name: "pgbouncer", packages })));
}

export function linkMariadb(): boolean {
  const folders = [...pathFolders().filter((folder) => folder !== BIN), "/usr/sbin"]; // only on root's PATH
  const [server, client] = [findTool("mariadbd", folders), findTool("mariadb", folders)];
  if (server === undefined || client === undefined) return false;
  linkTool("mariadbd", server);
  linkTool("mariadb", client);
  return true;
}

/** The package is only unpacked, because installing it would start a service on port 4222. */
export async function ensureNats(): Promise<void> {
  const nats = { name: "nats-server", packages: [["nats-server", "2.9.10-1+b3"]] } as const;
  linkTool(nats.name, onPath(nats.name) ?? (await unpack(nats)));
}

/** Debian's build of Alertmanager does not start without its templates in this folder. */
const ALERTMANAGER_TEMPLATES = "/usr/share/prometheus/alertmanager";

/** Only the templates are installed, because the package would start a service on port 9093. */
export async function ensureAlertmanager(): Promise<void> {
  const name = "prometheus-alertmanager";
  const installed = onPath(name);
  if (installed !== undefined) return linkTool(name, installed);
  const program = await unpack({ name, file: name, packages: [[name, "0.25.0-1+b4"]] });
  if (!existsSync(ALERTMANAGER_TEMPLATES)) {
    if (!canInstall())
      throw new Failed(`cannot write ${ALERTMANAGER_TEMPLATES}: install Debian's package ${name} as root`);
    cpSync(join(dirname(program), ALERTMANAGER_TEMPLATES), ALERTMANAGER_TEMPLATES, { recursive: true });
  }
  linkTool(name, program);
}

const JDK_MAJOR = 25;
const MAVEN = { min: "3.10", installed: "3.10.3" };
/** Debian's JDKs use this. Unlike the one that conda-forge bundles, it has the CAs that an administrator has added. */
const SYSTEM_TRUST_STORE = "/etc/ssl/certs/java/cacerts";
export const JAVA_TOOLS = `JDK ${JDK_MAJOR} or later and Maven ${MAVEN.min} or later`;

/** Also checks Maven's own JDK, which `JAVA_HOME` may select. */
export function hasJava(): boolean {
  const isAtLeast = (min: string | number, pattern: RegExp, output: string | null) =>
    (pattern.exec(output ?? "")?.[1] ?? "0").localeCompare(String(min), "en", { numeric: true }) >= 0;
  if (!isAtLeast(JDK_MAJOR, /^javac (\d+)/, outputOf("javac", "-version").stdout)) return false;
  const { stdout } = outputOf("mvn", "--batch-mode", "--version");
  return isAtLeast(MAVEN.min, /Apache Maven ([\d.]+)/, stdout) && isAtLeast(JDK_MAJOR, /Java version: (\d+)/, stdout);
}

/** Debian 12's JDK and Maven are too old. So is conda-forge's Maven, which only fetches the required one. */
export async function ensureJava(): Promise<void> {
  if (hasJava()) return;
  const conda = join(CACHE, `openjdk-${JDK_MAJOR}-maven`);
  await installFromConda(conda, [`openjdk=${JDK_MAJOR}`, "maven"]);
  const javaHome = join(conda, "env/lib/jvm");
  if (existsSync(SYSTEM_TRUST_STORE)) {
    const trustStore = join(javaHome, "lib/security/cacerts");
    rmSync(trustStore, { force: true });
    symlinkSync(SYSTEM_TRUST_STORE, trustStore);
  }
  const mvn = await installMaven(MAVEN.installed, { javaHome, olderMaven: join(conda, "env/bin/mvn") });
  for (const name of ["java", "javac", "jar"]) linkTool(name, join(javaHome, "bin", name));
  linkTool("mvn", mvn);
}

export function hasNetworkTools(): boolean {
  return ["ip", "nft"].every((name) => onPath(name) !== undefined || isProgram(join("/usr/sbin", name)));
}

export function hasPhp(): boolean {
  return outputOf("php", "--ri", "pdo_pgsql").status === 0 && onPath("phpcs") !== undefined;
}

/** `libprotobuf-dev` has the well-known .proto files, which Debian's protoc does not bundle. */
export const RUBY_PACKAGES = [
  "ruby",
  "ruby-grpc",
  "ruby-grpc-tools",
  "ruby-googleapis-common-protos-types",
  "libprotobuf-dev",
  "rubocop",
];

export function hasRuby(): boolean {
  const hasGems = outputOf("ruby", "-r", "grpc", "-r", "google/rpc/status_pb", "-e", "").status === 0;
  const compiled = outputOf("grpc_tools_ruby_protoc", "-o/dev/null", "google/protobuf/timestamp.proto");
  return hasGems && compiled.status === 0 && onPath("rubocop") !== undefined;
}

/** The package is only unpacked, because installing it would start a service on port 9090. */
export function ensurePrometheus(): void {
  const folder = join(ROOT, "node_modules", ".cache", "prometheus");
  const links = () =>
    ["prometheus", "promtool"].every((name) => {
      const installed = onPath(name) ?? join(folder, "usr", "bin", name);
      if (!existsSync(installed) || outputOf(installed, "--version").status !== 0) return false;
      linkTool(name, installed);
      return true;
    });
  if (links()) return;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  for (const archive of download("prometheus", folder) ? globSync(join(folder, "prometheus_*.deb")) : []) {
    tool("dpkg-deb", "--extract", archive, folder);
    rmSync(archive);
  }
  if (!links()) throw new Failed("cannot unpack Debian's package prometheus");
}
