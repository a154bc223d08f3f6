import { describe, expect, it } from "vitest";
import { METADATA_BYTES_MAX } from "../../src/base/limits.ts";
import { LEASE, RETENTION, result } from "../support/commands.ts";
import { plain } from "../support/plain.ts";
import { subjectOf } from "../support/subject.ts";
import type { Harness } from "./harness.ts";

/** Too long for any result field except the body. */
const TOO_LONG = "x".repeat(METADATA_BYTES_MAX);
/** The client sent only the size and the hash of a body that was too large to store. */
const NOT_SENT = { body: Buffer.alloc(0), unsent: { size: 5_000_000, sha256: Buffer.alloc(32, 9) } };

/** `kept` is the result that Complete receives, and `lacks` the fields that the store must list as omitted. */
const INCOMPLETE_RESULTS = [
  { what: "metadata", lacks: ["metadata"], kept: result({ metadata: { a: TOO_LONG } }) },
  {
    what: "a reference, with a separately stored body",
    lacks: ["reference"],
    kept: result({ body: Buffer.alloc(5000, 7), metadata: { a: "1" }, reference: TOO_LONG }),
  },
  { what: "a body that was not sent", lacks: [], kept: result({ ...NOT_SENT, reference: "s3://b" }) },
  {
    what: "everything",
    lacks: ["metadata", "reference", "content_type"],
    kept: result({ ...NOT_SENT, contentType: TOO_LONG, metadata: { a: TOO_LONG }, reference: TOO_LONG }),
  },
] as const;

/** Results with fields that were omitted because they were too long. */
export function lackingCases(on: () => Harness): void {
  describe.each(INCOMPLETE_RESULTS)("a result that had to be stored without $what", ({ lacks, kept }) => {
    it.each([
      ["in time", 0],
      ["late", LEASE],
    ])("lists the fields that were omitted, when the attempt completes %s", async (_when, after) => {
      const subject = subjectOf(on());
      const { record } = await subject.start();
      await on().advance(after);
      const outcome = await subject.finish(record.token, { result: kept });
      expect(outcome.record).toMatchObject({ result: { omitted: lacks } });
      expect(plain(await subject.read())).toEqual(plain(outcome.record));
      expect(await subject.complete(record.token, { result: kept })).toMatchObject({ differs: false });
      expect(await subject.complete(record.token, { result: result() })).toMatchObject({ differs: true });
      await on().advance(RETENTION.result);
      expect(await subject.read()).toMatchObject({ result: { omitted: lacks } });
    });
  });
}
