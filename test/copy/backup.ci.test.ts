import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { describe, expect, it } from "vitest";
import { epochMs, epochUs, slot } from "../../src/base/units.ts";
import { writeItem } from "../../src/store/copy/backup/codec.ts";
import { FRAME, frameHeader, SIGNATURE } from "../../src/store/copy/backup/frames.ts";
import { openBackup } from "../../src/store/copy/backup/source.ts";
import { ByteWriter } from "../../src/store/format/byte-writer.ts";
import { copy, countReplays, embedded, folder, readySidecar, redis, rejection, runEffects } from "./lab.ts";
import { startLoad } from "./load.ts";

/** Written by the first version of `copy`. Later versions must read it, so never regenerate it. */
const SAMPLE = readFileSync(new URL("./sample.backup", import.meta.url));
const CLOCK = { now: () => epochMs(0), nowUs: () => epochUs(0) };

async function verify(path: string, bytes: Buffer) {
  writeFileSync(path, bytes);
  const source = await openBackup(path, CLOCK);
  return source.survey(() => {}).finally(() => source.close());
}

function fileOf(...frames: (readonly [type: number, payload: Buffer | object])[]): Buffer {
  let before = 0;
  const parts = frames.flatMap(([type, given]) => {
    const payload = Buffer.isBuffer(given) ? given : Buffer.from(JSON.stringify(given));
    const { header, checksum } = frameHeader(type, payload, before);
    before = checksum;
    return [header, payload];
  });
  return Buffer.concat([SIGNATURE, Buffer.of(1), ...parts]);
}

describe("the backup reader", () => {
  it("reads every kind of item in the sample", async () => {
    const path = join(folder(), "sample");
    expect(await verify(path, SAMPLE)).toMatchObject({ records: 3, streams: 1, events: 1 });
    const source = await openBackup(path, CLOCK);
    const items = (await Array.fromAsync(source.readRecords(""))).flatMap((page) => page.items);
    await source.close();
    expect(new Set(items.map(({ kind }) => kind))).toEqual(
      new Set(["row", "entry", "chunk", "event", "source", "stream", "record"]),
    );
    expect(items).toContainEqual(expect.objectContaining({ kind: "record", body: Buffer.from("paid") }));
    expect(items).toContainEqual(
      expect.objectContaining({ kind: "entry", source: "orders", target: "a", state: "due" }),
    );
  });

  it("rejects the file if it ends early, or has one bit changed", async () => {
    const path = join(folder(), "damaged");
    // Every byte of the signature and of the frames' headers, and some of the payloads.
    const isNearEnd = (at: number) => at < 140 || at > SAMPLE.length - 110;
    for (let at = 1; at < SAMPLE.length; at += isNearEnd(at + 20) || isNearEnd(at) ? 1 : 19) {
      await expect(verify(path, SAMPLE.subarray(0, at)), `${at} bytes`).rejects.toThrow("is truncated");
      const changed = Buffer.from(SAMPLE);
      changed.writeUInt8(changed.readUInt8(at) ^ (1 << (at % 8)), at);
      await expect(verify(path, changed), `byte ${at}`).rejects.toThrow(/^the backup .* (is|was|has) /);
    }
  });

  const start = [FRAME.start, { id: "x", startedAt: 0, format: 2, slotsKnownSince: 0 }] as const;
  const end = (items: number) => [FRAME.end, { items, token: 0, losses: [] }] as const;
  const itemsOf = (item: Parameters<typeof writeItem>[1], change = (bytes: Buffer) => bytes) => {
    const out = new ByteWriter();
    writeItem(out, item);
    return [FRAME.items, change(out.finish())] as const;
  };
  const record = { kind: "record", slot: slot(1), id: "a".repeat(32), bytes: Buffer.of(), body: Buffer.of() } as const;
  const chunk = { kind: "chunk", namespace: "n", source: "s", index: 1, bytes: Buffer.of() } as const;
  const text = SAMPLE.toString("latin1");

  it.each([
    ["no bytes", Buffer.of(), "is empty"],
    ["gzip", gzipSync(SAMPLE), "decompress it first"],
    ["a Redis snapshot", Buffer.from("REDIS0010"), "is a Redis snapshot"],
    ["other text", Buffer.from("key,value\n"), "was not written by"],
    ["CRLF line ends", Buffer.from(text.replaceAll("\n", "\r\n"), "latin1"), "converted as text"],
    ["UTF-16", Buffer.from(`\ufeff${text}`, "utf16le"), "converted as text"],
    ["a later version", Buffer.concat([SIGNATURE, Buffer.of(2)]), "has version 2"],
    ["a second backup appended", Buffer.concat([SAMPLE, SAMPLE]), "bytes after its final count"],
    ["a frame of 4 GB", Buffer.concat([fileOf(start), Buffer.alloc(9, 0xff)]), "invalid length"],
    [
      "an item of 4 GB",
      fileOf(
        start,
        itemsOf(record, (bytes) => bytes.fill(0xff, 37)),
        end(1),
      ),
      "runs over the end",
    ],
    ["an unknown kind of item", fileOf(start, [FRAME.items, Buffer.of(99)], end(1)), "needs a newer onceward"],
    [
      "a path as an upload id",
      fileOf(start, itemsOf({ ...chunk, uploadId: `${"../".repeat(7)}x` }), end(1)),
      "invalid",
    ],
    ["a wrong count", fileOf(start, itemsOf(record), end(2)), "has 1 of 2 items"],
  ])("names the cause for %s", async (_name, bytes, message) => {
    await expect(verify(join(folder(), "other"), bytes)).rejects.toThrow(message);
  });
});

describe("a backup", { timeout: 180_000 }, () => {
  it("is rejected before anything is written if its last byte is missing", async () => {
    const [server, directory] = [await redis(), folder()];
    writeFileSync(`${directory}/short`, SAMPLE.subarray(0, -1));
    for (const to of [server.url(), `embedded:${directory}/store`]) {
      expect(await rejection(`file:${directory}/short`, to)).toContain("is truncated");
    }
    expect([await server.client().dbsize(), existsSync(`${directory}/store`)]).toEqual([0, false]);
  });

  it("of a busy Redis has all earlier effects, marks nothing, and is private", async () => {
    const [server, directory, to] = [await redis(), folder(), embedded()];
    const sidecar = await readySidecar(server.url());
    await runEffects(sidecar, 1500);
    const file = `${directory}/backup`;
    writeFileSync(`${file}.partial`, "from a backup that was killed");
    const load = startLoad([sidecar.address], 2);
    await copy(server.url(), `file://${file}`);
    expect((await load.stop()).errors).toEqual(new Set());
    expect([readdirSync(directory), statSync(file).mode & 0o777]).toEqual([["backup"], 0o600]);
    expect(await server.client().exists("onceward:copying")).toBe(0);
    expect(await rejection(server.url(), `file:${file}`)).toContain("already exists");
    await copy(`file:${file}`, to);
    expect(await rejection(`file:${file}`, to)).toContain("is not empty");
    expect(await countReplays(await readySidecar(to), 1500)).toBe(1500);
  });
});
