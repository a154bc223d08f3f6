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
  /** The operation's unfinished records. One that changes after this listing is skipped by the run. */
  readonly records: readonly Seen[];
  /** The columns of the first file, with the number of rows in all files that name one of the records. */
  readonly columns: readonly { readonly column: string; readonly matches: number }[];
}

const library = () => import("../../../src/reconcile/reconcile.ts");

export async function survey(
  { namespace, operation, files }: Subject,
  options: KeyOptions,
  context: LoadContext<string>,
): Promise<Survey> {
  const { signal, partial } = context;
  const large = files.find(({ size }) => size > FILE_BYTES_MAX);
  if (large) throw new Error(`${large.name} is larger than 50 MB: use onceward reconcile, which reads up to 1 GiB`);
  const onProgress = (count: number) => partial(`Listed ${counted(count, "record")}…`);
  const [listed, { keyColumnsOf }] = await Promise.all([
    listMatching({ ns: namespace, operation }, { signal, onProgress }),
    library(),
  ]);
  const records = listed.filter(({ address }) => address.operation === operation);
  const perFile: Survey["columns"][] = [];
  for (const file of files) perFile.push(await keyColumnsOf(records, exportFile(file, context), options));
  const matchesOf = (name: string) =>
    perFile.flat().reduce((sum, { column, matches }) => sum + (column === name ? matches : 0), 0);
  return { records, columns: (perFile[0] ?? []).map(({ column }) => ({ column, matches: matchesOf(column) })) };
}

export async function compare(
  records: readonly Seen[],
  files: readonly File[],
  options: ReconcileOptions,
  context: LoadContext<string>,
): Promise<Reconciliation> {
  const { reconcile } = await library();
  return reconcile(
    records,
    files.map((file) => exportFile(file, context)),
    options,
  );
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
