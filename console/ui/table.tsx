import type { ComponentChildren, VNode } from "preact";
import type { ListPage } from "../lib/api.ts";
import { counted } from "../lib/format.ts";
import { hrefWith, route } from "../lib/route.ts";
import { Icon } from "./icon.tsx";

/** `main` and `wide` share the free width, and `fit`, `number` and `actions` take only what they need. */
type Width = "main" | "wide" | "fit" | "number" | "actions";

export type Column<Row> = readonly [title: string, width: Width, cell: (row: Row) => ComponentChildren] | false;

interface TableProps<Row> {
  readonly label: string;
  readonly rows: readonly Row[];
  readonly columns: readonly Column<Row>[];
  /** Identifies a row, so that the focus stays on it when a live update moves it. */
  readonly id: (row: Row) => unknown;
  readonly empty?: VNode;
  /** Gives each row a checkbox. */
  readonly selection?: Selection<Row> | undefined;
}

interface Selection<Row> {
  /** Names a row for screen readers. */
  readonly nameOf: (row: Row) => string;
  readonly rows: readonly Row[];
  readonly onChange: (rows: readonly Row[]) => void;
}

function Checkbox<Row>({
  label,
  of,
  selection,
}: {
  readonly label: string;
  readonly of: readonly Row[];
  readonly selection: Selection<Row>;
}): VNode {
  const others = selection.rows.filter((row) => !of.includes(row));
  const count = selection.rows.length - others.length;
  const isAll = count === of.length;
  return (
    <label>
      <input
        type="checkbox"
        aria-label={label}
        checked={isAll}
        indeterminate={count > 0 && !isAll}
        onChange={() => selection.onChange(isAll ? others : [...others, ...of])}
      />
    </label>
  );
}

/** On a narrow screen each row becomes a block with labelled values. */
export function Table<Row>({ label, rows, columns, id, empty, selection }: TableProps<Row>): VNode | null {
  if (rows.length === 0) return empty ?? null;
  const shown = columns.filter((column) => column !== false);
  return (
    <table aria-label={label}>
      <thead>
        <tr>
          {selection && (
            <td class="select">
              <Checkbox label="Select all rows on this page" of={rows} selection={selection} />
            </td>
          )}
          {shown.map(([title, width]) => (
            <th key={title} scope="col" class={width}>
              <span class={width === "actions" ? "hidden" : undefined}>{title}</span>
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={JSON.stringify(id(row))}>
            {selection && (
              <td class="select">
                <Checkbox label={`Select ${selection.nameOf(row)}`} of={[row]} selection={selection} />
              </td>
            )}
            {shown.map(([title, width, cell]) => (
              <td key={title} class={width} data-label={title}>
                {cell(row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** One page of a list. Its token is the URL's `after`. */
export function PagedTable<Row>({
  page,
  scrollsToCard = false,
  ...table
}: Omit<TableProps<Row>, "rows"> & { readonly page: ListPage<Row>; readonly scrollsToCard?: boolean }): VNode {
  const isFirst = !route.get().params.after;
  return (
    <>
      {(isFirst || page.items.length > 0) && <Table {...table} rows={page.items} />}
      {(!isFirst || page.next !== "") && (
        <div class="card-foot">
          <span class="muted">{counted(page.items.length, "row")} on this page</span>
          <div class="buttons">
            {!isFirst && (
              <a class="button" href={hrefWith({})}>
                First page
              </a>
            )}
            {page.next !== "" && (
              <a
                class="button"
                href={hrefWith({ after: page.next })}
                onClick={({ currentTarget }) =>
                  scrollsToCard ? currentTarget.closest(".card")?.scrollIntoView() : scrollTo(0, 0)
                }
              >
                Next page <Icon name="next" />
              </a>
            )}
          </div>
        </div>
      )}
    </>
  );
}
