/** Changes inputs at random, in the ways that break parsers: lengths, nesting, repetition and encoding. */

/** Long inputs show quadratic time, but are slow, so few are made. */
export const INPUT_BYTES_MAX = 1024 * 1024;
const LONG_SHARE = 0.002;

const TOKENS = [
  ...[
    "00",
    "7f",
    "80",
    "ff",
    "ffff",
    "7fffffff",
    "ffffffff",
    "ffffffff0f",
    "ffffffffffffffffff01",
    "0b",
    "0c",
    "0a",
  ].map((hex) => Buffer.from(hex, "hex")),
  ...["c0af", "eda080", "f4908080", "efbbbf"].map((hex) => Buffer.from(hex, "hex")),
  ...[
    '{"a":',
    "[",
    "]",
    "}",
    '"',
    "\\",
    "\\ud800",
    "null",
    '"__proto__":{},',
    "1e999",
    "-0",
    "18446744073709551616",
  ].map((text) => Buffer.from(text)),
  ...[",", ";", "=", " ", "\n", "v1=", "v1,", "v1a,", "t=", "9"].map((text) => Buffer.from(text)),
];

export function mutate(input: Buffer, others: readonly Buffer[], random: () => number): Buffer {
  const below = (limit: number) => Math.floor(random() * limit);
  const pick = (all: readonly Buffer[]) => all[below(all.length)] ?? input;
  const slice = (bytes: Buffer) => {
    const from = below(bytes.length);
    return bytes.subarray(from, from + 1 + below(below(64)));
  };
  const repeated = (piece: Buffer) => {
    const bytes = random() < LONG_SHARE ? below(INPUT_BYTES_MAX) : below(600);
    return piece.length === 0 ? piece : Buffer.alloc(bytes - (bytes % piece.length), piece);
  };
  let bytes = input;
  for (let changes = 1 + below(below(6)); changes > 0; changes--) {
    const at = below(bytes.length + 1);
    const token = pick(TOKENS);
    const edits: readonly (() => readonly [removed: number, inserted: Buffer])[] = [
      () => [1, Buffer.of((bytes[at] ?? 0) ^ (1 << below(8)))],
      () => [1, Buffer.of(below(256))],
      () => [1, Buffer.of((bytes[at] ?? 0) + below(5) - 2)],
      () => [token.length, token],
      () => [0, token],
      () => [1 + below(16), Buffer.alloc(0)],
      () => [bytes.length, slice(bytes).subarray(0, below(2))],
      () => [below(8), slice(pick(others))],
      () => [0, repeated(random() < 0.5 ? token : slice(bytes))],
    ];
    const [removed, inserted] = edits[below(edits.length)]?.() ?? [0, token];
    bytes = Buffer.concat([bytes.subarray(0, at), inserted, bytes.subarray(at + removed)]);
  }
  return bytes.subarray(0, INPUT_BYTES_MAX);
}
