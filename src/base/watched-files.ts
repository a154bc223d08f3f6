/** Files that may be replaced at run time, as Kubernetes does with secrets and config maps. */
import { readFileSync } from "node:fs";
import { credentialErrorReason, decodeText } from "./file-text.ts";
import { fileVersion } from "./file-version.ts";
import { runEvery } from "./wait.ts";

/** Default time within which a change is noticed, ms. */
const WITHIN_MS = 1000;

/**
 * Calls `onChange` after any of the files has changed, until the returned function is called. It polls, because a
 * directory that is swapped as a whole cannot be watched. Call it before the first read, so that no change is missed.
 * @param onChange may return `"retry"` to be called again at the next check
 */
export function watchFiles(paths: readonly string[], onChange: () => unknown, withinMs = WITHIN_MS): () => void {
  const currentVersion = () => paths.map(fileVersion).join("\n");
  let loaded = currentVersion();
  let previous = loaded;
  return runEvery(withinMs / 2, () => {
    const version = currentVersion();
    // A half-written file can be valid but incomplete, so wait until it stops changing.
    const isStable = version === previous;
    previous = version;
    if (isStable && version !== loaded && onChange() !== "retry") loaded = version;
  });
}

interface Options<T> {
  /** The path of each file, by the variable that names it. Errors contain the variable. */
  readonly paths: Readonly<Record<string, string>>;
  /** Makes the value. If it throws, the replaced files are ignored, and the last good value stays in use. */
  readonly make: (texts: readonly string[]) => T;
  readonly withinMs?: number;
  readonly onChange: (value: T) => void;
  readonly onFault: (error: unknown) => void;
}

/** A value made from text files, and made again when they change. */
export class WatchedFiles<T> {
  readonly #options: Options<T>;
  readonly #stop: () => void;
  /** The files as last read, or why they were unreadable. The same state is reported only once. */
  #seen: string;
  #value: T;

  /** @throws if the files are unreadable or invalid, because there is no earlier value. */
  constructor(options: Options<T>) {
    this.#options = options;
    this.#stop = watchFiles(Object.values(options.paths), () => this.#reload(), options.withinMs);
    try {
      const texts = readAll(options.paths);
      this.#seen = JSON.stringify(texts);
      this.#value = options.make(texts);
    } catch (error) {
      this.#stop();
      throw error;
    }
  }

  get value(): T {
    return this.#value;
  }

  close(): void {
    this.#stop();
  }

  #reload(): "retry" | undefined {
    const { paths, make, onChange, onFault } = this.#options;
    let texts: readonly string[] | undefined;
    try {
      texts = readAll(paths);
      if (!this.#isNew(JSON.stringify(texts))) return undefined;
      this.#value = make(texts);
      onChange(this.#value);
    } catch (error) {
      if (texts !== undefined || this.#isNew(String(error))) onFault(error);
    }
    // A read can fail for a reason that the file's version does not show, such as too many open files.
    return texts === undefined ? "retry" : undefined;
  }

  #isNew(state: string): boolean {
    const isNew = state !== this.#seen;
    this.#seen = state;
    return isNew;
  }
}

function readAll(paths: Options<unknown>["paths"]): string[] {
  return Object.entries(paths).map(([variable, path]) => {
    try {
      return decodeText(readFileSync(path));
    } catch (cause) {
      throw new Error(`${variable}: cannot read ${path}: ${credentialErrorReason(cause)}`, { cause });
    }
  });
}
