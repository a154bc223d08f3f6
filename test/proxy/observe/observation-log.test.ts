import { appendFileSync, existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { durationMs, epochMs } from "../../../src/base/units.ts";
import { type Observation, parseObservation } from "../../../src/domain/observation/observation.ts";
import { ObservationLog } from "../../../src/proxy/observe/observation-log.ts";
import { openLogger } from "../../../src/telemetry/logger.ts";
import { freshFolder } from "../../support/sidecar.ts";

const folder = freshFolder();
afterAll(() => folder.remove());
const logged: string[] = [];
const logger = openLogger({ level: "info", out: { write: (line: string) => void logged.push(line) } });

const OBSERVATION: Observation = {
  ...{ at: epochMs(1), took: durationMs(2), route: "POST /orders", ended: 201, request: "0123456789abcdef" },
};

/** Writes some observations as one life of a sidecar. */
async function write(path: string, count: number, bytesMax = 1_000_000): Promise<void> {
  const log = new ObservationLog({ path, bytesMax, logger });
  for (let n = 0; n < count; n++) log.add(OBSERVATION);
  await log.close();
}

const observationsIn = (path: string) => {
  const lines = readFileSync(path, "utf8").split("\n");
  return lines.filter((line) => parseObservation(line) !== undefined).length;
};

it("goes on where the one before stopped, even within a line", async () => {
  const path = join(folder.path, "again.log");
  await write(path, 2);
  appendFileSync(path, '{"at":1,"took"');
  await write(path, 3);
  expect(observationsIn(path)).toBe(5);
});

it("keeps one older file when it has reached its size", async () => {
  const path = join(folder.path, "full.log");
  for (let life = 0; life < 5; life++) await write(path, 100, 20_000);
  expect([path, `${path}.1`].map(observationsIn)).toEqual([100, 200]);
  expect(statSync(`${path}.1`).size).toBeLessThanOrEqual(20_000);
  expect(existsSync(`${path}.2`)).toBe(false);
});

it("leaves a file alone that is none of its own", async () => {
  const path = join(folder.path, "notes.txt");
  writeFileSync(path, "mine");
  logged.length = 0;
  await write(path, 1, 3);
  expect(readFileSync(path, "utf8")).toBe("mine");
  expect(logged.join("")).toContain("the file is not an observation log");
});
