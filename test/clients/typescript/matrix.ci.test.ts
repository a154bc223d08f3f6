import { fileURLToPath } from "node:url";
import { hasTool } from "../../support/tools.ts";
import { faultMatrix } from "../matrix/matrix.ts";

const APP = fileURLToPath(new URL("matrix-app.ts", import.meta.url));

faultMatrix("NestJS with TypeORM", {
  skip: !hasTool("postgres"),
  prepare: async () => ({ command: [process.execPath, APP] }),
});
