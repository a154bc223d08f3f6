#!/usr/bin/env node
/**
 * The entry point of the `onceward` command. It runs the TypeScript sources in a checkout, and the bundle elsewhere.
 * It is plain JavaScript so that an unsupported version of Node can still parse it and print the required version.
 */
import { createRequire } from "node:module";

// Importing a built-in module evaluates all of its exports, which adds 2 ms to every start. `require` does not.
const require = createRequire(import.meta.url);
const { existsSync } = require("node:fs");
const { enableCompileCache } = require("node:module");
const { fileURLToPath } = require("node:url");

/** The oldest supported version of Node, as in `engines` of package.json. It has the HTTP/2 security fixes. */
const NODE_MIN = [26, 6];
/** Where the main module is: in a checkout, in `dist/`, and in an installed package. */
const PROGRAMS = ["./main.ts", "./main.mjs", "../dist/main.mjs"];
/** The exit code if Node is too old or the program is missing. Invalid settings exit with the same code. */
const EXIT_CONFIGURATION = 78;

const [major, minor] = process.versions.node.split(".").map(Number);
const isNodeTooOld = major < NODE_MIN[0] || (major === NODE_MIN[0] && minor < NODE_MIN[1]);
const program = PROGRAMS.map((path) => new URL(path, import.meta.url)).find((url) => existsSync(url));

if (isNodeTooOld) fail(`it needs Node ${NODE_MIN.join(".")} or later, and this is Node ${process.versions.node}`);
else if (program === undefined) fail("it was never built; install it from a tarball, or without --ignore-scripts");
else {
  restoreVariables(process);
  // Use V8's code cache for a faster start, if the build has written one.
  const compiled = new URL("./compiled", import.meta.url);
  if (existsSync(compiled)) enableCompileCache({ directory: fileURLToPath(compiled), portable: true });
  await import(program.href);
}

/** Restores the variables that the shell of scripts/bin/onceward dropped, so that `onceward run` passes them on. */
function restoreVariables({ env }) {
  const dropped = Buffer.from(env.onceward_dropped || "", "base64").toString();
  delete env.onceward_dropped;
  for (const entry of dropped.split("\0")) {
    const end = entry.indexOf("=");
    if (end > 0) env[entry.slice(0, end)] = entry.slice(end + 1);
  }
}

function fail(why) {
  // A closed stderr must not change the exit code.
  process.stderr.on("error", () => {}).write(`onceward cannot start: ${why}\n`);
  process.exitCode = EXIT_CONFIGURATION;
}
