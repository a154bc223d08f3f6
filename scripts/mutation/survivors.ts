/** Compares the mutants that passed the tests with those that equivalent.yaml explains. */

/** Both count from 1. */
interface Position {
  readonly line: number;
  readonly column: number;
}

interface Mutant {
  readonly status: string;
  readonly static?: boolean;
  readonly replacement: string;
  readonly location: { readonly start: Position; readonly end: Position };
}

/** The part of Stryker's JSON report that is used here. */
export interface Report {
  readonly files: Readonly<Record<string, { readonly source: string; readonly mutants: readonly Mutant[] }>>;
}

/** By file, the reasons and the names of the mutants that each explains. */
type Explained = Readonly<Record<string, readonly { readonly why: string; readonly mutants: readonly string[] }[]>>;

/** A runtime error proves nothing, unless the mutant runs while the tests load. `Ignored` comes from stryker.json. */
function isSurvivor(mutant: Mutant): boolean {
  if (mutant.status === "RuntimeError") return !mutant.static;
  return !["Killed", "Timeout", "Ignored"].includes(mutant.status);
}

/** Such as `isLive | now < record.leaseUntil -> true`. It has no line number, which every edit would change. */
function nameOf(source: string, { location: { start, end }, replacement }: Mutant): string {
  const lines = source.split(/(?<=\n)/);
  const offset = ({ line, column }: Position) => lines.slice(0, line - 1).join("").length + column - 1;
  const declaration = source
    .slice(0, offset(start))
    .match(/(?<=^(?:export )?(?:function|const) )\w+/gm)
    ?.at(-1);
  return `${declaration} | ${source.slice(offset(start), offset(end))} -> ${replacement}`.replace(/\s+/g, " ");
}

/** One line for each survivor without an explanation, and for each explanation without a survivor. */
export function problemsOf(report: Report, explained: Explained): string[] {
  const problems: string[] = [];
  for (const [path, { source, mutants }] of Object.entries(report.files)) {
    const unused = explained[path]?.flatMap((reason) => reason.mutants) ?? [];
    for (const mutant of mutants.filter(isSurvivor)) {
      const name = nameOf(source, mutant);
      if (unused.includes(name)) unused.splice(unused.indexOf(name), 1);
      else problems.push(`${path}:${mutant.location.start.line} ${mutant.status}: ${name}`);
    }
    problems.push(...unused.map((name) => `${path} Explained, but no survivor: ${name}`));
  }
  return problems;
}
