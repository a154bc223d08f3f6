import { expect, it, onTestFinished } from "vitest";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { follow, page, stepsOf } from "./followed.ts";
import { expectShown } from "./shown.ts";

it("reconciles the example export as the page says", async () => {
  const folder = freshFolder();
  onTestFinished(() => killAll().finally(folder.remove));
  const sidecar = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}` });
  const steps = stepsOf(page("docs/reconcile.md"));
  expect(steps).toHaveLength(4);
  for await (const { asked, printed, prints } of follow(steps, sidecar.ready)) expectShown(printed, prints, asked);
});
