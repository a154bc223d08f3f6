import { openProgressLine } from "../progress.ts";
import { fileSize } from "./log-file.ts";

interface Progress {
  /** Adds bytes that were read. */
  add(bytes: number): void;
  /** Takes the line away. */
  end(): void;
}

/** Shows on a terminal how much of the files is read, once that takes a while. */
export function openProgress(paths: readonly string[]): Progress {
  const total = paths.reduce((sum, path) => sum + fileSize(path), 0);
  const line = openProgressLine();
  let read = 0;
  const text = () => {
    const share = total === 0 ? "" : ` of ${megabytes(total)}, ${Math.min(99, Math.floor((read / total) * 100))}%`;
    return `read ${megabytes(read)}${share}`;
  };
  return {
    add(bytes) {
      read += bytes;
      if (process.stderr.isTTY) line.show(text);
    },
    end: line.clear,
  };
}

function megabytes(bytes: number): string {
  return `${Math.ceil(bytes / 1024 / 1024)} MiB`;
}
