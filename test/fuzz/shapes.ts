/** Seeded generators of pathological input: one random piece, repeated or nested until the input has any given size. */
import type { Field } from "../../src/api/contract-tables.ts";
import { MESSAGES } from "../../src/api/gen/messages.ts";
import { bytesField, numberField } from "../support/protobuf.ts";

type Random = () => number;

export interface Shape {
  /** Tells a person what the input looks like. */
  readonly description: string;
  build(bytes: number): Buffer;
}

/** In a piece, `§` becomes a name that is new in each repetition, and `¶` becomes the previous name. */
export interface Grammar {
  /** What comes before and after the repeated part. */
  readonly frames: ReadonlyArray<readonly [before: string, after: string]>;
  /** One to three pieces are repeated. A pair is nested instead: all first halves, then all second halves. */
  readonly pieces: ReadonlyArray<string | readonly [open: string, close: string]>;
}

export function pick<T>(items: readonly T[], random: Random): T {
  return items[Math.floor(random() * items.length)] as T;
}

export function textShape({ frames, pieces }: Grammar, random: Random): Shape {
  const [before, after] = pick(frames, random);
  const chosen = Array.from({ length: pick([1, 1, 2, 3], random) }, () => pick(pieces, random));
  const open = chosen.map((piece) => (typeof piece === "string" ? piece : piece[0])).join("");
  const close = chosen.reduce<string>((all, piece) => (typeof piece === "string" ? all : piece[1] + all), "");
  const numbered = (n: number) =>
    open.replaceAll("§", `n${n.toString(36)}`).replaceAll("¶", `n${(n - 1).toString(36)}`);
  return {
    description: JSON.stringify({ before, open, close, after }),
    build(bytes) {
      const closeBytes = Buffer.byteLength(close);
      const opened = repeat((n) => Buffer.from(numbered(n)), {
        bytes,
        extraBytes: closeBytes,
        varies: /[§¶]/.test(open),
      });
      const closed = Buffer.alloc(opened.count * closeBytes, close);
      return Buffer.concat([Buffer.from(before), opened.bytes, closed, Buffer.from(after)]);
    },
  };
}

/** Repeats one or two fields of the message, or of a message inside it. */
export function protobufShape(type: string, random: Random): Shape {
  const fields = MESSAGES[type] ?? [];
  const unknown: Field = { number: 99, name: "unknown", type: "bytes" };
  const field = fields.length === 0 ? unknown : pick([...fields, ...fields.filter(({ is }) => is)], random);
  if (typeof field.type === "string" && field.type in MESSAGES && random() < 0.6) {
    const inner = protobufShape(field.type, random);
    // Either one large message, or as many as a batch may have, or very many small ones.
    const innerBytes = pick([(all: number) => all, (all: number) => all / 500, () => 1], random);
    return {
      description: `${field.name} of ${Math.ceil(innerBytes(2 ** 20))} B per MiB { ${inner.description} }`,
      build(bytes) {
        const one = bytesField(field.number, inner.build(innerBytes(bytes)));
        return repeat(() => one, { bytes }).bytes;
      },
    };
  }
  const repeated = random() < 0.7 ? [field] : [field, pick([...fields, unknown], random)];
  const content = pick([Buffer.alloc(0), Buffer.of(1), Buffer.of(0xff), Buffer.alloc(100, 1)], random);
  const encode = ({ number, type, is }: Field, n: number) => {
    if (is === "map") return bytesField(number, bytesField(1, n.toString(36)), bytesField(2, content));
    const isNumber = typeof type !== "string" || /^(bool|u?int\d+)$/.test(type);
    if (isNumber && is !== "repeated") return numberField(number, content.length > 1 ? -1n : 1n);
    return bytesField(number, typeof type === "string" && type in MESSAGES ? "" : content);
  };
  const varies = repeated.some(({ is }) => is === "map");
  return {
    description: `${repeated.map(({ name }) => name).join(" and ")} with 0x${content.toString("hex", 0, 2)}`,
    build: (bytes) => repeat((n) => Buffer.concat(repeated.map((one) => encode(one, n))), { bytes, varies }).bytes,
  };
}

/** Makes at least one piece. It works outside the heap, whose limit is meant for the parser. */
function repeat(piece: (n: number) => Buffer, { bytes = 0, extraBytes = 0, varies = false }) {
  const first = piece(1);
  if (!varies) {
    const count = Math.max(1, Math.floor(bytes / (first.length + extraBytes)));
    return { count, bytes: Buffer.alloc(count * first.length, first) };
  }
  const all = Buffer.allocUnsafe(Math.ceil(bytes) + first.length + 1024);
  let [count, end] = [0, 0];
  do end += piece(++count).copy(all, end);
  while (end + count * extraBytes < bytes);
  return { count, bytes: all.subarray(0, end) };
}
