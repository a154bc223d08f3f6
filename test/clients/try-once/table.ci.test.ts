/** Plays cases.yaml with each client that has `tryOnce`. */
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { ROOT } from "../../../scripts/support/run.ts";
import { lineDriver } from "../line-driver.ts";
import { CLIENT, PYTHON_MS_MAX, pythonWithTools } from "../python/python.ts";
import { type ClientName, TABLE } from "./case.ts";
import { drive as driveTypeScript } from "./driver.ts";
import { ADDRESS, openStage } from "./stage.ts";

it("has cases for exactly the rows of the reference", () => {
  const page = readFileSync(join(ROOT, "docs/reference/try-once.md"), "utf8");
  const section = page.split("\n## ").find((text) => text.startsWith("Status of each ending")) ?? "";
  expect(section.match(/(?<=^\| ).*?(?= \| )/gm)).toEqual(["Ending", ...Object.keys(TABLE)]);
});

describe.each<ClientName>(["typescript", "asyncio", "blocking"])("the %s client", (client) => {
  let drive = driveTypeScript;
  beforeAll(async () => {
    if (client === "typescript") return;
    const args = [join(ROOT, "test/clients/python/try_once_driver.py"), client];
    const driver = lineDriver(spawn(await pythonWithTools(), args, { env: { ...process.env, ...CLIENT } }));
    drive = async (address, call) => {
      const line = await driver.drive(address, JSON.stringify([call]));
      return line.startsWith("{") ? JSON.parse(line) : expect.unreachable(line);
    };
    return driver.stop;
  }, PYTHON_MS_MAX);

  describe.each(Object.entries(TABLE))("%s", (_row, cases) => {
    it.each(cases.filter(({ only }) => only?.includes(client) ?? true))("$name", async ({ options, calls, runs }) => {
      const stage = await openStage();
      onTestFinished(stage.close);
      for (const [index, call] of calls.entries()) {
        await stage.prepare(call.before, call.meanwhile);
        const given = { key: ADDRESS.key, ...call, options: { ...options, ...call.options }, ...stage.places };
        const expected = client === "typescript" ? call.expect : (call.python ?? call.expect);
        expect(await drive(stage.sidecar, given), `call ${index + 1}`).toMatchObject(expected);
      }
      expect(stage.runs).toEqual(runs);
    });
  });
});
