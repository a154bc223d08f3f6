/** Number of letters for which one typo is accepted. */
const LETTERS_PER_TYPO = 3;

/**
 * Finds the name that `text` most likely stands for; undefined if none is similar. Letter case and dashes do not count.
 */
export function nearest<Name extends string>(text: string, names: Iterable<Name>): Name | undefined {
  const normalized = normalize(text);
  let best: Name | undefined;
  let fewest = Math.floor(normalized.length / LETTERS_PER_TYPO) + 1;
  for (const name of names) {
    const typos = countTypos(normalized, normalize(name));
    if (typos < fewest) [best, fewest] = [name, typos];
  }
  return best;
}

function normalize(text: string): string {
  return text.toLowerCase().replace(/[^a-z0-9]/g, "");
}

/** Counts letters that are missing, added, wrong or swapped with the next one. */
function countTypos(one: string, other: string): number {
  let before: number[] = [];
  let last = Array.from({ length: other.length + 1 }, (_, index) => index);
  for (let i = 1; i <= one.length; i++) {
    const row = [i];
    for (let j = 1; j <= other.length; j++) {
      const same = one[i - 1] === other[j - 1] ? 0 : 1;
      const swapped = i > 1 && j > 1 && one[i - 1] === other[j - 2] && one[i - 2] === other[j - 1];
      row[j] = Math.min(
        (last[j] ?? 0) + 1,
        (row[j - 1] ?? 0) + 1,
        (last[j - 1] ?? 0) + same,
        swapped ? (before[j - 2] ?? 0) + 1 : Number.POSITIVE_INFINITY,
      );
    }
    before = last;
    last = row;
  }
  return last[other.length] ?? 0;
}
