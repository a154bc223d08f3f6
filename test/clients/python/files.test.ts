import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { freshFolder } from "../../support/sidecar.ts";
import { groupsIn, OWN_COMMANDS, testFilesIn, WITH_PLUGIN } from "./files.ts";

it("finds new Python test files, and no helpers", () => {
  const folder = freshFolder();
  onTestFinished(folder.remove);
  for (const name of ["test_zones.py", "test_2pc.py", "test_audit.py", "test_nats.py", "support.py"]) {
    writeFileSync(join(folder.path, name), "");
  }
  expect(groupsIn(folder.path)).toEqual([["test_2pc.py", "test_audit.py"], ["test_zones.py"]]);
});

it("assigns every Python test file exactly once", () => {
  const assigned = [...groupsIn(import.meta.dirname).flat(), ...Object.keys(OWN_COMMANDS), ...Object.keys(WITH_PLUGIN)];
  expect(assigned.sort()).toEqual(testFilesIn(import.meta.dirname));
});
