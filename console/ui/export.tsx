import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { downloadCsv } from "../lib/export.ts";
import { counted, message } from "../lib/format.ts";
import { Icon } from "./icon.tsx";
import { Text } from "./text.tsx";

/** Yields the rows a page at a time. If rows may be missing, the file's name says so. */
export type ExportPages<End = { readonly isIncomplete: boolean }> = AsyncGenerator<string[][], End>;

interface ExportProps {
  readonly name: string;
  readonly header: readonly string[];
  readonly pages: (signal: AbortSignal) => ExportPages | ExportPages<void>;
}

/** Downloads a whole list as CSV. A second click cancels. */
export function ExportButton({ name, header, pages }: ExportProps): VNode {
  const [count, setCount] = useState<number>();
  const [error, setError] = useState<Error>();
  const running = useRef<AbortController | undefined>(undefined);
  useEffect(() => () => running.current?.abort(), []);
  const start = async () => {
    running.current = new AbortController();
    const { signal } = running.current;
    const rows = [header];
    setError(undefined);
    setCount(0);
    try {
      const reader = pages(signal);
      let page = await reader.next();
      for (; !page.done; page = await reader.next()) setCount(rows.push(...page.value) - 1);
      downloadCsv(name, rows, page.value ?? {});
    } catch (thrown) {
      if (!signal.aborted) setError(thrown as Error);
    }
    setCount(undefined);
  };
  return (
    <>
      {error && (
        <span role="alert">
          <Text of={`The export failed. ${message(error.message)}`} />
        </span>
      )}
      <button
        type="button"
        class="button"
        onClick={() => (count === undefined ? void start() : running.current?.abort())}
      >
        <Icon name="download" /> {count === undefined ? "Export CSV" : `Cancel (${counted(count, "row")})`}
      </button>
    </>
  );
}
