import * as fc from "fast-check";
import { expect, it } from "vitest";
import { formField } from "../../../src/proxy/http/form.ts";

const PIECES = [..."%+=&?2bG", "id", "&id=", "&i%64=", "%C3%A9", "%00", "%26"];

it("finds in a form what URLSearchParams finds", async () => {
  const agrees = (text: string) => {
    const [first, ...others] = new Set(new URLSearchParams(text).getAll("id"));
    const found = formField(Buffer.from(text), "id");
    expect([found?.value.toString(), found?.isAmbiguous ?? false]).toEqual([first, others.length > 0]);
  };
  await fc.assert(fc.property(fc.string({ unit: fc.constantFrom(...PIECES) }), agrees), { seed: 1, numRuns: 2000 });
});

it.each(["é%41", "Ł%zz%41", "%C3é"])("decodes unescaped characters as URLSearchParams does: %s", (value) => {
  expect(formField(Buffer.from(`id=${value}`), "id")?.value.toString()).toBe(
    new URLSearchParams(`id=${value}`).get("id"),
  );
});
