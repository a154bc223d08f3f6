/** An alert as it is written down here; monitoring/prometheus-rules.yaml is made of it. */
export interface Rule {
  readonly name: string;
  /** The anchor of its procedure in docs/runbook.md. */
  readonly section: string;
  /** What is measured: it has a value on every sidecar that works, so that a query without an answer is a mistake. */
  readonly measure: string;
  readonly comparison: ">" | "<";
  readonly threshold: number;
  /** How long it must hold. */
  readonly lasts: string;
  readonly severity: "critical" | "warning" | "info";
  /** One line for a pager. */
  readonly summary: string;
  /** What it means, and what to do. */
  readonly remedy: string;
}
