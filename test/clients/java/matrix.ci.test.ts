import { join } from "node:path";
import { faultMatrix } from "../matrix/matrix.ts";
import { build, HAS_JAVA, QUICK_JVM } from "./java.ts";

faultMatrix("Spring Boot with JPA", {
  skip: !HAS_JAVA,
  async prepare() {
    await build("spring");
    const main = "io.github.onceward.test.spring.MatrixApp";
    const cwd = join(import.meta.dirname, "spring/boot4/target");
    return { command: ["java", ...QUICK_JVM, "-cp", "classes:lib/*", main], cwd, env: {} };
  },
});
