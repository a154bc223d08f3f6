import { join } from "node:path";
import { afterAll } from "vitest";
import { freshFolder } from "../../support/sidecar.ts";
import { faultMatrix } from "../matrix/matrix.ts";
import { execute, HAS_GO } from "./go.ts";

const folder = freshFolder();
afterAll(() => folder.remove());

faultMatrix("gin with GORM", {
  skip: !HAS_GO,
  prepare: async () => {
    const server = join(folder.path, "server");
    await execute({ folder: "test/clients/go" }, "go", "build", "-o", server, "./matrix");
    return { command: [server], cwd: folder.path, env: {} };
  },
});
