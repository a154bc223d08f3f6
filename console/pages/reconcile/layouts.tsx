/** Shows each file's header row and separator, and lets the operator change them. */
import type { VNode } from "preact";
import { onOneLine } from "../../../src/base/text.ts";
import type { ChosenLayout } from "../../../src/csv/layout.ts";
import { SEPARATORS, type Separator } from "../../../src/csv/separators.ts";
import { useQuery } from "../../lib/query.ts";
import { Field } from "../../ui/form.tsx";
import { type ChosenFile, layoutsOf } from "./reading.ts";

interface LayoutsProps {
  readonly files: readonly ChosenFile[];
  /** Changes whenever `files` does. */
  readonly version: number;
  readonly keyColumn: string | undefined;
  readonly onChange: (files: readonly ChosenFile[]) => void;
}

const ROWS = Array.from({ length: 100 }, (_, at) => [`${at + 1}`, `Row ${at + 1}`] as const);
const NAMES = Object.keys(SEPARATORS).map(
  (name) => [name, name.replace(/^./, (first) => first.toUpperCase())] as const,
);

export function Layouts({ files, version, keyColumn, onChange }: LayoutsProps): VNode {
  const { data: used } = useQuery([version, keyColumn], (context) => layoutsOf(files, keyColumn, context), "once");
  return (
    <>
      {files.map((chosen, at) => {
        const of = files.length > 1 ? ` of ${onOneLine(chosen.file.name)}` : "";
        const change = (layout: ChosenLayout) => onChange(files.with(at, { ...chosen, ...layout }));
        const detected = (name: keyof ChosenLayout, prefix = "") => {
          const value = chosen[name] === undefined ? used?.[at]?.[name] : undefined;
          return ["", value === undefined ? "Detect" : `Detected: ${prefix}${value}`] as const;
        };
        return (
          <div key={at} class="fields">
            <Field
              input={{
                name: "header-row",
                label: `Header row${of}`,
                options: [detected("headerRow", "row "), ...ROWS],
              }}
              value={`${chosen.headerRow ?? ""}`}
              onChange={(row) => change({ headerRow: Number(row) || undefined })}
            />
            <Field
              input={{ name: "separator", label: `Separator${of}`, options: [detected("separator"), ...NAMES] }}
              value={chosen.separator ?? ""}
              onChange={(name) => change({ separator: (name as Separator | "") || undefined })}
            />
          </div>
        );
      })}
    </>
  );
}
