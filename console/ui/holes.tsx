/** The periods that the journal does not cover. */
import type { VNode } from "preact";
import { holeText, type JournalHole } from "../../src/reconcile/holes.ts";
import { formatLocalTime, sentence } from "../lib/format.ts";
import { Notice } from "./layout.tsx";

/** In the browser's time zone. */
function holeSentence({ reason, from, to }: JournalHole): string {
  return sentence(holeText({ reason, from: from && formatLocalTime(from), to: to && formatLocalTime(to) }));
}

export function Holes({ of, title }: { readonly of: readonly JournalHole[]; readonly title: string }): VNode | null {
  if (of.length === 0) return null;
  return (
    <div role="alert">
      <Notice tone="warn">
        <strong>{title}</strong>
        {of.map(holeSentence).map((text) => (
          <p key={text}>{text}</p>
        ))}
      </Notice>
    </div>
  );
}
