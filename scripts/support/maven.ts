/** Fetches programs that are published as Maven artifacts into the tests' cache: servers, and Maven itself. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CACHE, makeOnce } from "./cache.ts";
import { Failed, run } from "./run.ts";
import { tool } from "./unpack.ts";

const FETCH_MINUTES_MAX = 10;
const PLUGIN = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0";

/** `group:artifact:version` */
export type Artifact = `${string}:${string}:${string}`;

const folderOf = (artifact: Artifact) => join(CACHE, artifact.split(":").slice(1).join("-"));

/** The value for `java -cp`, after {@link fetchJars}. */
export const jarsClassPath = (artifact: Artifact) => join(folderOf(artifact), "lib", "*");

/** Does nothing if the jars are cached. Rejects with Maven's output if it fails. */
export function fetchJars(artifact: Artifact): Promise<void> {
  const [group, name, version] = artifact.split(":");
  return makeOnce(folderOf(artifact), (folder) => {
    writeFileSync(
      join(folder, "pom.xml"),
      `<project><modelVersion>4.0.0</modelVersion><groupId>test</groupId><artifactId>jars</artifactId>
      <version>1</version><dependencies><dependency><groupId>${group}</groupId><artifactId>${name}</artifactId>
      <version>${version}</version></dependency></dependencies></project>`,
    );
    const args = ["--batch-mode", "--quiet", `${PLUGIN}:copy-dependencies`, "-DoutputDirectory=lib"];
    const { ok, output } = run("mvn", args, { output: "pipe", minutesMax: FETCH_MINUTES_MAX, cwd: folder });
    if (!ok) throw new Error(`Maven could not fetch ${artifact}:\n${output}`);
  });
}

/**
 * Returns the path of an `mvn` that always runs on the given JDK, whatever `JAVA_HOME` is.
 * @throws {Failed} if the download fails.
 */
export async function installMaven(
  version: string,
  { javaHome, olderMaven }: Record<"javaHome" | "olderMaven", string>,
): Promise<string> {
  const name = `apache-maven-${version}`;
  const folder = join(CACHE, name);
  await makeOnce(folder, (fresh) => {
    const artifact = `-Dartifact=org.apache.maven:apache-maven:${version}:tar.gz:bin`;
    const args = ["--batch-mode", "--quiet", `${PLUGIN}:copy`, artifact, `-DoutputDirectory=${fresh}`];
    const options = { output: "pipe", minutesMax: FETCH_MINUTES_MAX, cwd: fresh } as const;
    const { ok, output } = run(olderMaven, args, { ...options, env: { JAVA_HOME: javaHome } });
    if (!ok) throw new Failed(`cannot fetch Maven ${version}:\n${output}`);
    const archive = join(fresh, `${name}-bin.tar.gz`);
    tool("tar", "-xzf", archive, "-C", fresh);
    rmSync(archive);
    const quoted = (path: string) => `'${path.replaceAll("'", "'\\''")}'`;
    const script = `#!/bin/sh\nJAVA_HOME=${quoted(javaHome)} exec ${quoted(join(folder, name, "bin/mvn"))} "$@"\n`;
    writeFileSync(join(fresh, "mvn"), script, { mode: 0o755 });
  });
  return join(folder, "mvn");
}
