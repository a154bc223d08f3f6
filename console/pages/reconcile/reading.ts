/** Reads the dropped files with the CLI's code, which is loaded only when it is needed. */
import type { Seen } from "../../../src/reconcile/bulk.ts";
import type { ExportFile } from "../../../src/reconcile/files.ts";
import type { ReconcileOptions, Reconciliation } from "../../../src/reconcile/reconcile.ts";
import type { KeyOptions } from "../../../src/reconcile/record-keys.ts";
import { listMatching } from "../../actions/bulk.tsx";
import { counted, formatBytes } from "../../lib/format.ts";
import type { LoadContext } from "../../lib/query.ts";

const FILE_BYTES_MAX = 50_000_000;
const CHUNK_BYTES = 2 ** 20;

interface Subject {
  readonly namespace: string;
  readonly operation: string;
  readonly files: readonly File[];
}

export interface Survey {
  /** The columns of the first file, with the number of rows in all files that name an unfinished record. */
  readonly columns: readonly { readonly column: string; readonly matches: number }[];
}

export async function survey(subject: Subject, options: KeyOptions, context: LoadContext<string>): Promise<Survey> {
  const { records, files, library } = await prepare(subject, context);
  const perFile: Survey["columns"][] = [];
  for (const file of files) perFile.push(await library.keyColumnsOf(records, file, options));
  const matchesOf = (name: string) =>
    perFile.flat().reduce((sum, { column, matches }) => sum + (column === name ? matches : 0), 0);
  return { columns: (perFile[0] ?? []).map(({ column }) => ({ column, matches: matchesOf(column) })) };
}

/** Lists the records again each time, so that the result can be applied as it is shown. */
export async function compare(
  subject: Subject,
  options: ReconcileOptions,
  context: LoadContext<string>,
): Promise<Reconciliation> {
  const { records, files, library } = await prepare(subject, context);
  return library.reconcile(records, files, options);
}

async function prepare({ namespace, operation, files }: Subject, context: LoadContext<string>) {
  const { signal, partial } = context;
  const large = files.find(({ size }) => size > FILE_BYTES_MAX);
  if (large) throw new Error(`${large.name} is larger than 50 MB: use onceward reconcile, which reads up to 1 GiB`);
  const onProgress = (count: number) => partial(`Listed ${counted(count, "record")}…`);
  const listed = await listMatching({ ns: namespace, operation }, { signal, onProgress });
  const records: readonly Seen[] = listed.filter(({ address }) => address.operation === operation);
  const library = await import("../../../src/reconcile/reconcile.ts");
  return { records, files: files.map((file) => exportFile(file, context)), library };
}

function exportFile(file: File, { signal, partial }: LoadContext<string>): ExportFile {
  async function* bytes(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < file.size; at += CHUNK_BYTES) {
      signal.throwIfAborted();
      partial(`Read ${formatBytes(at)} of ${formatBytes(file.size)}…`);
      yield new Uint8Array(await file.slice(at, at + CHUNK_BYTES).arrayBuffer());
    }
  }
  return { name: file.name, savedAt: file.lastModified, bytes };
}
