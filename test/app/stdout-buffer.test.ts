import { describe, expect, it } from "vitest";
import { openStdoutBuffer } from "../../src/app/stdout-buffer.ts";

/** A pipe that accepts `room` bytes at a time until it is full; -1 if its reader is gone. */
function pipe(room: number) {
  const state = { text: "", room };
  const out = (bytes: Buffer) => {
    if (state.room < 0) throw Object.assign(new Error("write EPIPE"), { code: "EPIPE" });
    if (state.room === 0) throw Object.assign(new Error("write EAGAIN"), { code: "EAGAIN" });
    const taken = bytes.subarray(0, state.room);
    state.room -= taken.length;
    state.text += taken;
    return taken.length;
  };
  return { state, out };
}

describe("buffered stdout lines", () => {
  it("are held back until begin(), and follow the line that is passed to begin()", () => {
    const { state, out } = pipe(1000);
    const lines = openStdoutBuffer(out);
    lines.write("a\n");
    lines.write("b\n");
    expect(state.text).toBe("");
    lines.begin("ready\n");
    lines.write("c\n");
    expect(state.text).toBe("ready\na\nb\nc\n");
  });

  it("are also written when begin() is called without a line", () => {
    const { state, out } = pipe(1000);
    const lines = openStdoutBuffer(out);
    lines.write("a\n");
    lines.begin();
    expect(state.text).toBe("a\n");
  });

  it("stay intact and in order while the reader is slow", () => {
    const { state, out } = pipe(5);
    const lines = openStdoutBuffer(out);
    lines.begin("one\n");
    lines.write("two\n");
    lines.write("three\n");
    expect(state.text).toBe("one\nt");
    state.room = 1000;
    lines.write("four\n");
    expect(state.text).toBe("one\ntwo\nthree\nfour\n");
  });

  it("are written once a full pipe has room, without a further line", async () => {
    const { state, out } = pipe(0);
    openStdoutBuffer(out).begin("ready\n");
    state.room = 1000;
    await expect.poll(() => state.text).toBe("ready\n");
  });

  it("are dropped without an error once the buffer is full, if the pipe's reader is gone", () => {
    const { state, out } = pipe(-1);
    const lines = openStdoutBuffer(out);
    lines.begin("ready\n");
    for (let count = 0; count < 5000; count++) lines.write(`${count}\n`);
    state.room = 1_000_000;
    lines.write("last\n");
    expect(state.text.startsWith("ready\n0\n1\n")).toBe(true);
    expect(state.text.split("\n").length).toBeLessThan(1100);
  });
});
