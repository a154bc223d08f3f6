import type { Messages } from "./api.ts";

/**
 * How much of a finished record's result is stored, judging by FindRecords, which hides its content. With `rest` the
 * body is gone, but a reference or metadata may be left.
 */
export function storedPartOf({ result, resultGone }: Messages["Record"]): "all" | "rest" | "none" {
  if (!resultGone) return "all";
  const { omitted = [], bodySize } = result ?? {};
  // Only Erase and compaction remove the content type, and they remove everything else too.
  const isEmptied = omitted.includes("content_type") && bodySize === "1";
  return !isEmptied && (omitted.includes("reference") || omitted.includes("metadata")) ? "rest" : "none";
}
