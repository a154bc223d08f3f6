import { cpSync } from "node:fs";
import { join } from "node:path";
import { afterAll } from "vitest";
import { freshFolder } from "../../support/sidecar.ts";
import { faultMatrix } from "../matrix/matrix.ts";
import { HAS_JAVA, maven, QUICK_JVM } from "./java.ts";

const folder = freshFolder();
afterAll(folder.remove);

faultMatrix("Spring Boot with JPA", {
  skip: !HAS_JAVA,
  async prepare() {
    await maven({}, "package", "-Pspring", "--projects", ":onceward-boot4-tests", "--also-make");
    // Another test's build must not replace the classes of the running application.
    cpSync(join(import.meta.dirname, "spring/boot4/target"), folder.path, { recursive: true });
    const main = "io.github.onceward.test.spring.MatrixApp";
    return { command: ["java", ...QUICK_JVM, "-cp", "classes:lib/*", main], cwd: folder.path, env: {} };
  },
});
