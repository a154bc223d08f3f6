import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { fromBase64 } from "../../src/cli/console/proto-json.ts";
import { hexDump, indentJson } from "../lib/readable.ts";
import { multiline } from "./text.tsx";

/** Bytes as the API returns them: text, or base64 if they are not UTF-8. */
export interface Bytes {
  readonly body?: string | undefined;
  readonly bodyBase64?: string | undefined;
}

/** JSON is indented, and binary data is shown in hex. */
export function Body({ of: { body = "", bodyBase64 }, label }: { readonly of: Bytes; readonly label: string }): VNode {
  const isBinary = bodyBase64 !== undefined || body.includes("\0");
  const text = useMemo(() => {
    if (!isBinary) return multiline(indentJson(body));
    return hexDump(bodyBase64 === undefined ? new TextEncoder().encode(body) : fromBase64(bodyBase64));
  }, [body, bodyBase64, isBinary]);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a region that scrolls must be reachable by keyboard
    <section class={`body${isBinary ? " binary" : ""}`} aria-label={label} tabIndex={0}>
      <pre>{text === "" ? "(empty)" : text}</pre>
    </section>
  );
}
