import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { formatCount } from "../../lib/format.ts";
import { Card } from "../../ui/layout.tsx";
import { type Column, Table } from "../../ui/table.tsx";

const FIRST_ROWS = 20;
const MORE_ROWS = 200;

interface PartProps<Row> {
  readonly title: string;
  readonly about?: string;
  readonly rows: readonly Row[];
  readonly columns: readonly Column<Row>[];
}

/** The findings of one kind. */
export function Part<Row>({ title, about, rows, columns }: PartProps<Row>): VNode | null {
  const [shown, setShown] = useState(FIRST_ROWS);
  if (rows.length === 0) return null;
  return (
    <Card title={title} about={about}>
      <Table label={title} rows={rows.slice(0, shown)} columns={columns} id={(row) => row} />
      {rows.length > shown && (
        <div class="card-foot">
          <span class="muted">
            The first {formatCount(shown)} of {formatCount(rows.length)} are shown. The exported report has all.
          </span>
          <button type="button" class="button" onClick={() => setShown(shown + MORE_ROWS)}>
            Show more
          </button>
        </div>
      )}
    </Card>
  );
}
