import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { downloadCsv } from "../lib/export.ts";
import { counted, message } from "../lib/format.ts";
import { Icon } from "./icon.tsx";
import { Text } from "./text.tsx";

interface ExportProps {
  readonly name: string;
  readonly header: readonly string[];
  /** Yields the rows a page at a time. */
  readonly pages: (signal: AbortSignal) => AsyncIterable<string[][]>;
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
      for await (const page of pages(signal)) setCount(rows.push(...page) - 1);
      downloadCsv(name, rows);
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
