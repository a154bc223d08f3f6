/**
 * The parts of a statement that have work to do. Statements are not prepared, because of poolers, so the server would
 * parse and plan the other parts on every call.
 */
export class StatementParts {
  readonly parts: string[] = [];
  readonly values: unknown[];

  constructor(sourceId: string) {
    this.values = [sourceId];
  }

  /** In `sql`, `$1` is the source's id, and each `?` is a parameter for the next value. */
  add(sql: string, ...values: unknown[]): void {
    this.parts.push(sql.replaceAll("?", () => `$${this.values.push(values.shift())}`));
  }
}
