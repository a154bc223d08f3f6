/** Makes sure that the Java client's tests have a JDK and Maven. */
import { spawnSync } from "node:child_process";
import { canInstall, install, onPath } from "./support/apt.ts";

/** What Java's client is compiled for. */
const JAVA_MAJOR_MIN = 17;

function areThere(): boolean {
  const { stdout } = spawnSync("javac", ["-version"], { encoding: "utf8", timeout: 30_000 });
  const major = Number(/^javac (\d+)/.exec(stdout ?? "")?.[1] ?? 0);
  return major >= JAVA_MAJOR_MIN && onPath("mvn") !== undefined;
}

if (!areThere() && !(canInstall() && install("default-jdk-headless", "maven") && areThere())) {
  process.stderr.write(`Tests of the Java client need JDK ${JAVA_MAJOR_MIN} or later, and Maven.\n`);
  process.exitCode = 1;
}
