/** Values that come from callers. They are always text nodes, never markup or a link target. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { onOneLine } from "../../src/base/text.ts";
import { formatDuration, formatLocalTime } from "../lib/format.ts";
import { useNow } from "../lib/query.ts";
import { useSession } from "../lib/session.ts";
import { Icon } from "./icon.tsx";

interface TextProps {
  readonly of: string | undefined;
  /** Monospace, for keys and other identifiers. */
  readonly code?: boolean;
  /** At most two lines. The whole text is in the tooltip. */
  readonly short?: boolean;
}

/** Isolated, so that right-to-left text cannot reorder its surroundings. Invisible characters are spelled out. */
export function Text({ of = "", code = false, short = false }: TextProps): VNode {
  if (of === "") return <span class="muted">–</span>;
  const text = code || short ? onOneLine(of) : multiline(of);
  return (
    <bdi
      class={`text${code ? " code" : ""}${short ? " short" : ""}`}
      title={short && text.length > 24 ? text : undefined}
    >
      {text}
    </bdi>
  );
}

const FOLDED_LENGTH = 160;

/** A text that may be long. Only its start is shown until the user asks for all of it. */
export function LongText({ of = "", code = false }: Omit<TextProps, "short">): VNode {
  const [isOpen, setOpen] = useState(false);
  const characters = [...of];
  if (characters.length <= FOLDED_LENGTH * 1.25) return <Text of={of} code={code} />;
  return (
    <>
      <Text of={isOpen ? of : `${characters.slice(0, FOLDED_LENGTH).join("")}…`} code={code} />{" "}
      <button type="button" class="link more" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        {isOpen ? "Show less" : "Show all"}
      </button>
    </>
  );
}

/** Like `onOneLine`, but keeps line breaks and tabs. */
export function multiline(text: string): string {
  return text.replaceAll("\r\n", "\n").replace(/[^\n\t]+/g, onOneLine);
}

/** Local time, or relative to now with `ago`. The tooltip has UTC. */
export function Time({ at, ago = false }: { readonly at: string | undefined; readonly ago?: boolean }): VNode {
  const now = useNow();
  if (at === undefined) return <span class="muted">–</span>;
  const age = now - Date.parse(at);
  const distance = formatDuration(Math.abs(age)).split(" ", 2).join(" ");
  const relative = Math.abs(age) < 1000 ? "just now" : age > 0 ? `${distance} ago` : `in ${distance}`;
  const utc = at.replace("T", " ").replace("Z", " UTC");
  return (
    <time dateTime={at} title={ago ? `${formatLocalTime(at)}\n${utc}` : utc}>
      {ago ? relative : formatLocalTime(at)}
    </time>
  );
}

/** The trace id of a `traceparent`. Only 32 hex digits ever go into the configured URL. */
export function Trace({ of }: { readonly of: string }): VNode {
  const { traceUrl } = useSession().settings;
  const id = /^[\da-f]{2}-([\da-f]{32})-/.exec(of)?.[1];
  if (id === undefined || traceUrl === "") return <Text of={id} code />;
  return (
    <a class="text code" href={traceUrl.replaceAll("{trace_id}", id)} target="_blank" rel="noreferrer">
      {id} <Icon name="external" />
    </a>
  );
}

/** Browsers offer the clipboard only on HTTPS and loopback. */
export function CopyButton({ text, label }: { readonly text: string; readonly label: string }): VNode | null {
  const [copied, setCopied] = useState<string>();
  if (!isSecureContext) return null;
  const copy = () => void navigator.clipboard.writeText(text).then(() => setCopied(text));
  return (
    <button
      type="button"
      class="button quiet"
      onClick={copy}
      aria-label={label}
      title={copied === text ? "Copied" : label}
    >
      <Icon name={copied === text ? "ok" : "copy"} />
    </button>
  );
}
