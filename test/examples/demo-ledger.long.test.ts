import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { countEffects, LedgerFile, lineOf, readLine } from "../../src/demo/ledger.ts";
import { changed, digestOf, type Webhook } from "../../src/demo/webhooks.ts";

const SENT = ["aa-1", "bb-2", "cc-3"].map(webhook);

function webhook(id: string): Webhook {
  return { id, name: "issues.opened", about: "o/r", body: `{"id":"${id}"}`, hold: false };
}

function line(id: string): string {
  return lineOf(webhook(id), 1);
}

describe("counting a file of effects", () => {
  it("finds every event once in a file that is right", () => {
    expect(countEffects(line("bb-2") + line("aa-1") + line("cc-3"), SENT)).toEqual({
      effects: 3,
      once: 3,
      moreThanOnce: 0,
      never: 0,
      changedPayload: 0,
      strange: 0,
      receipts: new Map([
        ["bb-2", 1],
        ["aa-1", 2],
        ["cc-3", 3],
      ]),
    });
  });

  it("finds an event that ran twice, and counts it once however often it ran", () => {
    const count = countEffects(line("aa-1") + line("bb-2") + line("aa-1") + line("aa-1") + line("cc-3"), SENT);
    expect(count).toMatchObject({ effects: 5, once: 2, moreThanOnce: 1, never: 0 });
    expect(count.receipts.get("aa-1")).toBe(1);
  });

  it("finds an event that never ran", () => {
    expect(countEffects(line("aa-1"), SENT)).toMatchObject({ once: 1, moreThanOnce: 0, never: 2 });
    expect(countEffects("", SENT)).toMatchObject({ effects: 0, never: 3, strange: 0 });
  });

  it("finds an effect with another payload, even where it is the only one", () => {
    const text = lineOf({ ...webhook("aa-1"), body: changed(webhook("aa-1").body) }, 1) + line("bb-2") + line("cc-3");
    expect(countEffects(text, SENT)).toMatchObject({ once: 3, changedPayload: 1 });
  });

  it("finds lines of no event, broken lines, and a last line that was cut off", () => {
    const text = `${line("dd-4")}aa-1 and so on\n\n${line("bb-2")}${line("cc-3").slice(0, -1)}`;
    expect(countEffects(text, SENT)).toMatchObject({ once: 1, never: 2, strange: 4 });
  });

  it("reads what was written", () => {
    const written = { id: "aa-1", digest: digestOf(webhook("aa-1").body) };
    expect(readLine(lineOf(webhook("aa-1"), 42, 17n).trimEnd())).toEqual({ ...written, token: 17n });
    expect(readLine(lineOf(webhook("aa-1"), 42).trimEnd())).toEqual({ ...written, token: 0n });
  });
});

describe("the ledger", () => {
  let folder: string;
  let ledger: LedgerFile;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "onceward-ledger-"));
    ledger = new LedgerFile(join(folder, "effects.log"));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const append = (id: string, token?: bigint) => ledger.append(webhook(id), 1, token);
  const written = () => countEffects(readFileSync(ledger.path, "utf8"), SENT);

  it("does not deduplicate: what is appended twice is there twice, with a token and without", () => {
    const receipts = [append("aa-1"), append("aa-1"), append("bb-2", 5n), append("bb-2", 5n), append("bb-2", 6n)];
    expect(receipts).toEqual([1, 2, 3, 4, 5]);
    expect(written()).toMatchObject({ effects: 5, moreThanOnce: 2 });
  });

  it("refuses a token below the highest it has seen for the event, and writes nothing", () => {
    append("aa-1", 9007199254740993n);
    expect(() => append("aa-1", 9007199254740992n)).toThrow("a higher token");
    expect(append("bb-2", 1n)).toBe(2);
    expect(written()).toMatchObject({ effects: 2 });
  });

  it("shuts out older tokens when it is asked whether an event is there", () => {
    expect(ledger.find("aa-1", 5n)).toBeUndefined();
    expect(() => append("aa-1", 4n)).toThrow("a higher token");
    append("aa-1", 5n);
    expect(ledger.find("aa-1", 6n)).toBe(1);
    expect(() => ledger.find("aa-1", 5n)).toThrow("a higher token");
  });
});
