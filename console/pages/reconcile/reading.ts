/** Reads the dropped files with the CLI's code, which is loaded only when it is needed. */
import type { ChosenLayout, Layout } from "../../../src/csv/layout.ts";
import type { Seen } from "../../../src/reconcile/bulk.ts";
import type { ExportFile } from "../../../src/reconcile/files.ts";
import type { ReconcileOptions, Reconciliation } from "../../../src/reconcile/reconcile.ts";
import type { KeyOptions } from "../../../src/reconcile/record-keys.ts";
import type { Progress } from "../../../src/reconcile/verify-records.ts";
import { listMatching } from "../../actions/bulk.tsx";
import { call } from "../../lib/api.ts";
import { counted, formatBytes } from "../../lib/format.ts";
import type { LoadContext } from "../../lib/query.ts";

const FILE_BYTES_MAX = 50_000_000;
const CHUNK_BYTES = 2 ** 20;

export interface ChosenFile extends ChosenLayout {
  readonly file: File;
}

interface Subject {
  readonly namespace: string;
  readonly operation: string;
  readonly files: readonly ChosenFile[];
}

/** The columns of the first file, with the number of rows in all files that name one of the records. */
export type KeyColumns = readonly { readonly column: string; readonly matches: number }[];

export interface Survey {
  /** The operation's unfinished records. One that changes after this listing is skipped by the run. */
  readonly records: readonly Seen[];
  readonly columns: KeyColumns;
}

const library = () => import("../../../src/reconcile/reconcile.ts");

export function checkSizes(files: readonly ChosenFile[]): void {
  const large = files.find(({ file }) => file.size > FILE_BYTES_MAX)?.file;
  if (large)
    throw new Error(`${large.name}: the file is larger than 50 MB. Use onceward reconcile, which reads up to 1 GiB`);
}

export async function survey(
  { namespace, operation, files }: Subject,
  options: KeyOptions,
  context: LoadContext<string>,
): Promise<Survey> {
  const { signal, partial } = context;
  checkSizes(files);
  const onProgress = (count: number) => partial(`Listed ${counted(count, "record")}…`);
  const listed = await listMatching({ ns: namespace, operation }, { signal, onProgress });
  const records = listed.filter(({ address }) => address.operation === operation);
  return { records, columns: await findKeys(records, files, options, context) };
}

export async function findKeys(
  named: readonly Pick<Seen, "address">[],
  files: readonly ChosenFile[],
  options: KeyOptions,
  context: LoadContext<string>,
): Promise<KeyColumns> {
  const { keyColumnsOf } = await library();
  const records = named as readonly Seen[]; // only their addresses are read
  const perFile: KeyColumns[] = [];
  for (const file of files) {
    // As in the comparison, a further file's header is one that has the key column.
    const keyColumn = perFile[0]?.toSorted((a, b) => b.matches - a.matches)[0]?.column;
    perFile.push(await keyColumnsOf(records, exportFile(file, context), { ...options, keyColumn }));
  }
  const matchesOf = (name: string) =>
    perFile.flat().reduce((sum, { column, matches }) => sum + (column === name ? matches : 0), 0);
  return (perFile[0] ?? []).map(({ column }) => ({ column, matches: matchesOf(column) }));
}

export async function compare(
  records: readonly Seen[],
  files: readonly ChosenFile[],
  options: ReconcileOptions,
  context: LoadContext<string>,
): Promise<Reconciliation> {
  const { reconcile } = await library();
  return reconcile(
    records,
    files.map((file) => exportFile(file, context)),
    options,
    { call, ...progressOf(context) },
  );
}

export function progressOf({ signal, partial }: LoadContext<string>): Progress {
  return { signal, onProgress: (text) => partial(`Comparing: ${text}…`) };
}

/** Undefined for a file that cannot be read. The survey reports why. */
export async function layoutsOf(
  files: readonly ChosenFile[],
  keyColumn: string | undefined,
  { signal }: Pick<LoadContext<never>, "signal">,
): Promise<(Layout | undefined)[]> {
  const exported = files.map((file) => exportFile(file, { signal, partial() {} }));
  return (await library()).layoutsOf(exported, keyColumn);
}

export function exportFile({ file, ...layout }: ChosenFile, { signal, partial }: LoadContext<string>): ExportFile {
  // A browser does not read a file that has changed since it was chosen.
  const changed = () => Promise.reject(new Error(`${file.name}: the file has changed or is gone. Choose it again`));
  async function* bytes(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < file.size; at += CHUNK_BYTES) {
      signal.throwIfAborted();
      partial(`Read ${formatBytes(at)} of ${formatBytes(file.size)}…`);
      const chunk = file.slice(at, at + CHUNK_BYTES);
      yield new Uint8Array(await chunk.arrayBuffer().catch(changed));
    }
  }
  return { name: file.name, ...layout, savedAt: file.lastModified, bytes };
}
