import { it, onTestFinished } from "vitest";
import { followTutorial } from "../../docs/tutorial.ts";
import { startDatabase } from "../../support/database.ts";
import { PYTHON_MS_MAX } from "./python.ts";
import { offlinePip } from "./wheels.ts";

it("the tutorial runs with FastAPI", { timeout: PYTHON_MS_MAX }, async () => {
  const database = await startDatabase("postgres");
  onTestFinished(() => database.stop());
  await followTutorial("fastapi", { socketFolder: database.place.path, env: await offlinePip() });
});
