/** The JSON files in stored/, which are compressed. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";

/** Reads `NAME.json.gz`. */
export function readRecording<Contents>(folder: string, name: string): Contents {
  return JSON.parse(gunzipSync(readFileSync(join(folder, `${name}.json.gz`))).toString());
}

export function writeRecording(folder: string, name: string, contents: object): void {
  writeFileSync(join(folder, `${name}.json.gz`), gzipSync(JSON.stringify(contents), { level: 9 }));
}
