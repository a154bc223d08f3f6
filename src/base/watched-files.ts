/** A value made from files that may be replaced at run time, as Kubernetes does with secrets and config maps. */
import { readFile } from "node:fs/promises";
import { readErrorReason } from "./file-text.ts";
import { runEvery } from "./wait.ts";

interface Options<T> {
  /** The path of each file, by the variable that names it. Errors contain the variable. */
  readonly paths: Readonly<Record<string, string>>;
  /** Makes the value. If it throws, the replaced files are ignored, and the last good value stays in use. */
  readonly make: (texts: readonly string[]) => T;
  /** How often the files are read, ms. They are small, and a folder that is swapped as a whole cannot be watched. */
  readonly everyMs: number;
  readonly onChange: (value: T) => void;
  readonly onFault: (error: unknown) => void;
}

export class WatchedFiles<T> {
  readonly #options: Options<T>;
  readonly #stop: () => void;
  #texts: readonly string[];
  #rejected: readonly string[] | undefined;
  #value: T;
  #reading: Promise<void> | undefined;

  /**
   * Reads the files for the first time. It rejects if they are unreadable or bad, because there is no earlier value.
   */
  static async open<T>(options: Options<T>): Promise<WatchedFiles<T>> {
    const texts = await readAll(options.paths);
    return new WatchedFiles(options, texts, options.make(texts));
  }

  private constructor(options: Options<T>, texts: readonly string[], value: T) {
    this.#options = options;
    this.#texts = texts;
    this.#value = value;
    // Only one read runs at a time. Otherwise a slow one could overwrite a newer value.
    this.#stop = runEvery(options.everyMs, () => {
      this.#reading ??= this.#readAgain().finally(() => {
        this.#reading = undefined;
      });
    });
  }

  get value(): T {
    return this.#value;
  }

  /** Reads the files now. It never rejects. */
  async #readAgain(): Promise<void> {
    const { paths, make, onChange, onFault } = this.#options;
    let texts: readonly string[] | undefined;
    try {
      texts = await readAll(paths);
      if (same(texts, this.#texts) || same(texts, this.#rejected)) return;
      this.#value = make(texts);
      this.#texts = texts;
      this.#rejected = undefined;
      onChange(this.#value);
    } catch (error) {
      // The same error is reported only once.
      this.#rejected = texts;
      onFault(error);
    }
  }

  close(): void {
    this.#stop();
  }
}

function readAll(paths: Options<unknown>["paths"]): Promise<string[]> {
  const read = async ([variable, path]: readonly [string, string]) => {
    try {
      return await readFile(path, "utf8");
    } catch (cause) {
      throw new Error(`${variable}: cannot read ${path}: ${readErrorReason(cause)}`, { cause });
    }
  };
  return Promise.all(Object.entries(paths).map(read));
}

function same(a: readonly string[], b: readonly string[] | undefined): boolean {
  return b !== undefined && a.length === b.length && a.every((text, index) => text === b[index]);
}
