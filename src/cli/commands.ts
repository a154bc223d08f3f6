import type { Command } from "commander";

interface CommandEntry {
  readonly name: string;
  readonly group: string;
  readonly summary: string;
  /** Replaces the line that follows a usage error. */
  readonly usageHint?: string;
  /** Its factory; loaded when the command is asked for. */
  load(): Promise<() => Command>;
}

const SIDECAR = "Sidecar commands:";
const CALLERS = "Client commands:";
const OPERATORS = "Operator commands:";

/** Every command, in the order of the help. */
export const COMMANDS: readonly CommandEntry[] = [
  {
    name: "serve",
    group: SIDECAR,
    summary: "run the sidecar until SIGTERM",
    usageHint: "serve is configured by variables, such as ONCEWARD_LISTEN=127.0.0.1:8000. Add --help for usage.",
    load: async () => (await import("./commands/serve.ts")).serveCommand,
  },
  {
    name: "inject",
    group: SIDECAR,
    summary: "run the Kubernetes admission webhook that injects the sidecar",
    load: async () => (await import("./commands/inject.ts")).injectCommand,
  },
  {
    name: "wait",
    group: SIDECAR,
    summary: "wait until a sidecar is ready",
    load: async () => (await import("./commands/wait.ts")).waitCommand,
  },
  {
    name: "check",
    group: SIDECAR,
    summary: "check whether a sidecar is ready",
    load: async () => (await import("./commands/check.ts")).checkCommand,
  },
  {
    name: "config",
    group: SIDECAR,
    summary: "show or validate the effective settings and their sources",
    load: async () => (await import("./commands/config.ts")).configCommand,
  },
  {
    name: "schema",
    group: SIDECAR,
    summary: "print the SQL that creates the PostgreSQL store",
    load: async () => (await import("./commands/schema.ts")).schemaCommand,
  },
  {
    name: "demo",
    group: SIDECAR,
    summary: "run a demo with real webhook payloads",
    load: async () => (await import("./commands/demo.ts")).demoCommand,
  },
  {
    name: "run",
    group: CALLERS,
    summary: "run a command once and replay its output and exit status",
    load: async () => (await import("./commands/run.ts")).runCommand,
  },
  {
    name: "begin",
    group: CALLERS,
    summary: "start an attempt, unless the request is a duplicate",
    load: async () => (await import("./commands/begin.ts")).beginCommand,
  },
  {
    name: "complete",
    group: CALLERS,
    summary: "finish an attempt and store its result",
    load: async () => (await import("./commands/complete.ts")).completeCommand,
  },
  {
    name: "get",
    group: CALLERS,
    summary: "read a record, optionally waiting until it is finished",
    load: async () => (await import("./commands/get.ts")).getCommand,
  },
  {
    name: "renew",
    group: CALLERS,
    summary: "extend an attempt's lease",
    load: async () => (await import("./commands/renew.ts")).renewCommand,
  },
  {
    name: "checkpoint",
    group: CALLERS,
    summary: "save an attempt's recovery point and renew its lease",
    load: async () => (await import("./commands/checkpoint.ts")).checkpointCommand,
  },
  {
    name: "release",
    group: CALLERS,
    summary: "release an attempt whose effect did not run",
    load: async () => (await import("./commands/release.ts")).releaseCommand,
  },
  {
    name: "lease",
    group: CALLERS,
    summary: "run a command under a lease; inspect and revoke leases",
    load: async () => (await import("./commands/lease/command.ts")).leaseCommand,
  },
  {
    name: "protos",
    group: CALLERS,
    summary: "write the .proto files that clients are generated from",
    load: async () => (await import("./commands/protos.ts")).protosCommand,
  },
  {
    name: "drill",
    group: CALLERS,
    summary: "crash any HTTP service at every step, and count its effects",
    load: async () => (await import("./commands/drill/command.ts")).drillCommand,
  },
  {
    name: "console",
    group: OPERATORS,
    summary: "serve the web console for a sidecar",
    load: async () => (await import("./commands/console.ts")).consoleCommand,
  },
  {
    name: "namespaces",
    group: OPERATORS,
    summary: "show what is unfinished or blocked in each namespace",
    load: async () => (await import("./commands/namespaces.ts")).namespacesCommand,
  },
  {
    name: "list",
    group: OPERATORS,
    summary: "list unfinished records, or with a journal finished ones",
    load: async () => (await import("./commands/list/command.ts")).listCommand,
  },
  {
    name: "find",
    group: OPERATORS,
    summary: "find the records that have a key",
    load: async () => (await import("./commands/find.ts")).findCommand,
  },
  {
    name: "result",
    group: OPERATORS,
    summary: "read a record's result, with an audit entry",
    load: async () => (await import("./commands/result.ts")).resultCommand,
  },
  {
    name: "resolve",
    group: OPERATORS,
    summary: "manually set or amend the outcome of a record",
    load: async () => (await import("./commands/resolve.ts")).resolveCommand,
  },
  {
    name: "reconcile",
    group: OPERATORS,
    summary: "resolve unknown records from a provider's CSV export",
    load: async () => (await import("./commands/reconcile/command.ts")).reconcileCommand,
  },
  {
    name: "sequence",
    group: OPERATORS,
    summary: "list blocked streams; show, skip or reset a position",
    load: async () => (await import("./commands/sequence/command.ts")).sequenceCommand,
  },
  {
    name: "inbox",
    group: OPERATORS,
    summary: "enqueue events; inspect, redrive and replay deliveries",
    load: async () => (await import("./commands/inbox/command.ts")).inboxCommand,
  },
  {
    name: "forget",
    group: OPERATORS,
    summary: "remove a record, so that its effect may run again",
    load: async () => (await import("./commands/forget.ts")).forgetCommand,
  },
  {
    name: "erase",
    group: OPERATORS,
    summary: "remove a key's stored data; its effect still does not run again",
    load: async () => (await import("./commands/erase.ts")).eraseCommand,
  },
  {
    name: "audit",
    group: OPERATORS,
    summary: "list who resolved, forgot or skipped what, and why",
    load: async () => (await import("./commands/audit.ts")).auditCommand,
  },
  {
    name: "info",
    group: OPERATORS,
    summary: "show the sidecar's version, store, limits and warnings",
    load: async () => (await import("./commands/info.ts")).infoCommand,
  },
  {
    name: "upgrade",
    group: OPERATORS,
    summary: "raise the store's format",
    load: async () => (await import("./commands/upgrade.ts")).upgradeCommand,
  },
  {
    name: "accept-loss",
    group: OPERATORS,
    summary: "let the sidecars serve a store that has lost writes",
    load: async () => (await import("./commands/accept-loss.ts")).acceptLossCommand,
  },
  {
    name: "copy",
    group: OPERATORS,
    summary: "back up, restore or move a store",
    load: async () => (await import("./commands/copy.ts")).copyCommand,
  },
  {
    name: "whoami",
    group: OPERATORS,
    summary: "show the name, role and namespaces of your credential",
    load: async () => (await import("./commands/whoami.ts")).whoamiCommand,
  },
  {
    name: "token",
    group: OPERATORS,
    summary: "create a token and its entry for the access file",
    load: async () => (await import("./commands/token.ts")).tokenCommand,
  },
  {
    name: "key",
    group: OPERATORS,
    summary: "create a key that encrypts stored results and events",
    load: async () => (await import("./commands/key.ts")).keyCommand,
  },
  {
    name: "stats",
    group: OPERATORS,
    summary: "show counts of call outcomes and unfinished records",
    load: async () => (await import("./commands/stats/command.ts")).statsCommand,
  },
  {
    name: "report",
    group: OPERATORS,
    summary: "report the duplicates found in observe mode logs",
    load: async () => (await import("./commands/report.ts")).reportCommand,
  },
];
