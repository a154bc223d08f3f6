/** The search of `reconcile` for keys in the text of an export. The records grow with the file. */
import type { Seen } from "../../src/reconcile/bulk.ts";
import { reconcile } from "../../src/reconcile/reconcile.ts";
import type { Grammar } from "./shapes.ts";
import { variantOf } from "./target.ts";

const AT = "2026-11-30T14:00:00Z";
const FILE_BYTES_PER_RECORD = 128;
const CHUNK_BYTES = 64 * 1024;

/** Keys that share a start, an end, everything or their only letter, and numbers. Each record has its own stream. */
const KEYS: ReadonlyArray<(n: number) => string> = [
  (n) => `subscription-renewal-n${n.toString(36)}`,
  (n) => `n${n.toString(36)}-subscription-renewal`,
  () => "renewal-1",
  (n) => "a".repeat(1 + (n % 12)),
  (n) => `subscription-renewal-${"x".repeat(n % 200)}`,
  (n) => String(100_000 + n),
];
export const KEY_VARIANTS = KEYS.flatMap((keyOf) => [false, true].map((keyInText) => ({ keyOf, keyInText })));

const WORDS = ["subscription", "subscription-renewal-", "subscription-renewal-§", "renewal-1", "a", "1", "§", " ", "-"];

const HEADER = "key,description,status\n";

/** Many rows, or one long cell: in the key column, in another column, or above the header. */
export const EXPORT_GRAMMARS: readonly Grammar[] = [
  {
    frames: [[HEADER, ""]],
    pieces: WORDS.flatMap((word) => [`§ ${word},,paid\n`, `${word},§,paid\n`, `§,§ ${word},paid\n`]),
  },
  {
    frames: [
      [HEADER, ",,paid\n"],
      [`${HEADER}x,`, ",paid\n"],
      ["", `\n${HEADER}x,,paid\n`],
    ],
    pieces: WORDS,
  },
];

export async function searchExport(input: Buffer): Promise<void> {
  const { keyOf, keyInText } = variantOf(input, KEY_VARIANTS);
  const records = Array.from({ length: Math.ceil(input.length / FILE_BYTES_PER_RECORD) }, (_, n): Seen => {
    const address = { namespace: "pay", operation: "charge", stream: `account-${n}`, key: keyOf(n) };
    return {
      address,
      state: "UNKNOWN",
      fencingToken: "1",
      createdAt: AT,
      startedAt: AT,
      updatedAt: AT,
      activeUntil: AT,
    };
  });
  async function* bytes(): AsyncGenerator<Uint8Array> {
    for (let at = 1; at < input.length; at += CHUNK_BYTES) yield input.subarray(at, at + CHUNK_BYTES);
  }
  try {
    await reconcile(records, [{ name: "export.csv", bytes }], { keyColumn: "key", allSucceeded: true, keyInText });
  } catch (error) {
    // A file may be rejected, but not by an error of JavaScript itself.
    if (error instanceof TypeError || error instanceof RangeError) throw error;
  }
}
