/** Backup files, read as a restore reads them before it writes anything. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock } from "../../src/base/clock.ts";
import { FIRST_FRAME, frameHeader } from "../../src/store/copy/backup/frames.ts";
import { openBackup } from "../../src/store/copy/backup/source.ts";
import { CopyError } from "../../src/store/copy/port.ts";
import { type Target, variantOf, withVariant } from "./target.ts";

const SAMPLE = readFileSync(new URL("../copy/sample.backup", import.meta.url));
const HEADER_BYTES = 9;

const FRAMES: { readonly type: number; readonly payload: Buffer }[] = [];
for (let at = FIRST_FRAME.offset; at < SAMPLE.length; at += HEADER_BYTES + SAMPLE.readUInt32BE(at)) {
  const start = at + HEADER_BYTES;
  FRAMES.push({ type: SAMPLE.readUInt8(start - 1), payload: SAMPLE.subarray(start, start + SAMPLE.readUInt32BE(at)) });
}

/** The sample with another payload in one frame and valid checksums, so that the payload is parsed. */
function withPayload(index: number, changed: Buffer): Buffer {
  let before = 0;
  const frames = FRAMES.flatMap(({ type, payload }, n) => {
    const { header, checksum } = frameHeader(type, n === index ? changed : payload, before);
    before = checksum;
    return [header, n === index ? changed : payload];
  });
  return Buffer.concat([SAMPLE.subarray(0, FIRST_FRAME.offset), ...frames]);
}

/** An input is the payload of one frame, or a whole file. */
const VARIANTS = [...FRAMES.keys(), undefined];

export const backup: Target = {
  seeds: () => [...FRAMES.map(({ payload }) => payload), SAMPLE].map((bytes, n) => withVariant(n, bytes)),
  async run(input) {
    const frame = variantOf(input, VARIANTS);
    const folder = mkdtempSync(join(tmpdir(), "onceward-fuzz-"));
    const path = join(folder, "backup");
    writeFileSync(path, frame === undefined ? input.subarray(1) : withPayload(frame, input.subarray(1)));
    try {
      return await read(path);
    } catch (error) {
      if (!(error instanceof CopyError)) throw error;
      return error.message.replace(path, "");
    } finally {
      rmSync(folder, { recursive: true });
    }
  },
};

async function read(path: string): Promise<string> {
  const source = await openBackup(path, systemClock);
  try {
    const survey = await source.survey(() => {});
    await source.closing();
    return JSON.stringify(survey);
  } finally {
    await source.close();
  }
}
