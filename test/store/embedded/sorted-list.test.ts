import { expect, it } from "vitest";
import { SortedList } from "../../../src/store/inbox/sorted-list.ts";

it("a SortedList behaves like a sorted array while it grows to 2003 items and shrinks to none", () => {
  const size = 2003;
  const list = new SortedList<number>((a, b) => a < b);
  let expected: number[] = [];
  for (let n = 0; n < 2 * size; n++) {
    // The size is prime, so each half visits every value once.
    const value = (n * (n < size ? 769 : 1)) % size;
    if (n < size) list.add(value);
    else expect([list.delete(value), list.delete(value)]).toEqual([true, false]);
    expected = n < size ? [...expected, value].sort((a, b) => a - b) : expected.slice(1);
    const bound = (n * 31) % size;
    const from = expected.filter((one) => one >= bound);
    const found = [list.size, list.first, list.firstFrom(bound), list.lastBefore(bound), list.slice(bound, 700).join()];
    const before = expected.findLast((one) => one < bound);
    expect(found).toEqual([expected.length, expected[0], from[0], before, from.slice(0, 700).join()]);
  }
});
