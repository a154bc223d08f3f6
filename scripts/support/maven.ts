/** Servers that are published as Maven artifacts: fetches one with its dependencies into the tests' cache. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { CACHE, makeOnce } from "./cache.ts";
import { run } from "./run.ts";

const FETCH_MINUTES_MAX = 10;
const COPY_DEPENDENCIES = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies";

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
    const args = ["--batch-mode", "--quiet", COPY_DEPENDENCIES, "-DoutputDirectory=lib"];
    const { ok, output } = run("mvn", args, { output: "pipe", minutesMax: FETCH_MINUTES_MAX, cwd: folder });
    if (!ok) throw new Error(`Maven could not fetch ${artifact}:\n${output}`);
  });
}
