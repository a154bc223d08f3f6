/** Sets the version of the sidecar, clients, charts, examples and docs: `npm run set-version -- 1.2.3`. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./support/run.ts";
import { VERSION, VERSION_PREFIXES, versionAfter, versionedFiles } from "./support/version.ts";

const [version = ""] = process.argv.slice(2);
if (VERSION.exec(version)?.[0] !== version) {
  process.stderr.write(`"${version}" is not a version. Pass three numbers, as in: npm run set-version -- 1.2.3\n`);
  process.exit(1);
}
const pattern = versionAfter(...Object.values(VERSION_PREFIXES));
for (const { path, text } of versionedFiles()) {
  const updated = text.replace(pattern, version);
  if (updated === text) continue;
  writeFileSync(join(ROOT, path), updated);
  process.stdout.write(`updated ${path}\n`);
}
