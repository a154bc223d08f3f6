import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, it, onTestFinished } from "vitest";
import { MAIN } from "../support/program.ts";
import { freshFolder } from "../support/sidecar.ts";
import { linesOf, page } from "./followed.ts";

it("the security page's five commands lead from an empty directory to an authenticated call", async () => {
  const text = page("docs/security.md");
  const commands = linesOf(text, "security");
  expect(commands).toHaveLength(5);
  const folder = freshFolder();
  const [bin, cwd] = [join(folder.path, "bin"), join(folder.path, "empty")];
  for (const directory of [bin, cwd]) mkdirSync(directory);
  writeFileSync(join(bin, "onceward"), `#!/bin/sh\nexec "${process.execPath}" "${MAIN}" "$@"\n`, { mode: 0o755 });
  const env = {
    PATH: `${bin}:${process.env.PATH}`,
    ONCEWARD_LISTEN: "127.0.0.1:0",
    ONCEWARD_OPS_LISTEN: "127.0.0.1:0",
  };
  const shell = spawn("bash", ["-e"], { cwd, env });
  const exited = once(shell, "exit");
  onTestFinished(async () => {
    shell.stdin.on("error", () => {}).end();
    await exited;
    folder.remove();
  });
  let stderr = "";
  shell.stderr.on("data", (chunk) => {
    stderr += chunk;
  });

  shell.stdin.write(`trap 'kill $!; wait' EXIT\n${commands.slice(0, 3).join("\n")}\n`);
  const printed: string[] = [];
  for await (const line of createInterface(shell.stdout)) {
    // The remaining commands need the port that the sidecar picked.
    const port = /"listen":"[\d.]+(:\d+)"/.exec(line)?.[1];
    if (port !== undefined) shell.stdin.end(`${commands.slice(3).join("\n").replace(":7600", port)}\n`);
    else if (!line.startsWith("{")) printed.push(line);
  }
  expect(`${printed.join("\n")}\n`, stderr).toBe(/```text\n([^`]*)```/.exec(text)?.[1]);
  expect(readFileSync(join(cwd, "access.yaml"), "utf8")).not.toContain("ow_");
});
