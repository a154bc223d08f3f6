import { limitFields, targetFields, topicFields } from "./inbox.ts";
import { INJECTOR_SETTINGS, injectorVariable } from "./injector-settings.ts";
import { variableName } from "./load.ts";
import type { Setting } from "./setting.ts";
import { POLICIES, SETTINGS } from "./settings.ts";

/** Describes every setting as a row of a Markdown table. */
export function settingsTable(): string {
  const rows = Object.entries(SETTINGS).map(([name, { default: fallback, meaning }]) => {
    const policy = name in POLICIES ? "yes" : "";
    return `| \`${variableName(name)}\` | ${fallback === "" ? "–" : `\`${fallback}\``} | ${policy} | ${meaning} |`;
  });
  return ["| environment | default | per namespace | meaning |", "|---|---|---|---|", ...rows].join("\n");
}

function injectorSettingsTable(): string {
  const rows = Object.entries(INJECTOR_SETTINGS).map(([name, { default: fallback, meaning }]) => {
    return `| \`${injectorVariable(name)}\` | \`${fallback}\` | ${meaning} |`;
  });
  return ["| environment | default | meaning |", "|---|---|---|", ...rows].join("\n");
}

function fieldsTable(fields: Readonly<Record<string, Setting<unknown>>>): string {
  const rows = Object.entries(fields).map(([name, { default: fallback, meaning }]) => {
    return `| \`${name}\` | ${fallback === "" ? "–" : `\`${fallback}\``} | ${meaning} |`;
  });
  return ["| field | default | meaning |", "|---|---|---|", ...rows].join("\n");
}

/** Writes `docs/reference/configuration.md` from the table of settings. */
export function describeSettings(): string {
  return `# Configuration

Generated from \`src/config/settings.ts\` by \`npm run generate\`; do not edit.

Configure the sidecar with environment variables, or with the YAML file that \`ONCEWARD_CONFIG\` points to. In the file,
names are lowercase and have no prefix: \`ONCEWARD_LEASE_TOTAL\` is \`lease_total\`. The environment overrides the file.
\`onceward config\` prints the effective settings and their sources; \`onceward config --check\` only validates them.
If the configuration is invalid, onceward prints every problem with its fix, one per line, and exits with status 78.

* Durations need a unit (\`ms\`, \`s\`, \`m\`, \`h\`, \`d\`), and so do sizes (\`B\`, \`KiB\`, \`MiB\`). Other
  unambiguous spellings are accepted too: \`1h30m\`, \`0.5m\`, \`30 sec\`, \`64Ki\`.
* Spaces and quotes around a value are ignored, and keywords are case-insensitive.
* An empty variable counts as unset. For a setting without a default (–), it clears the value from the file. An empty
  \`ONCEWARD_STORE\` is rejected unless the file sets a store.
* The file can be UTF-8 or UTF-16. A comma-separated value can be written as a YAML list, and the shards of \`store\` as
  a mapping from names to URLs.

${settingsTable()}

The file can override the settings marked "per namespace" for individual namespaces:

\`\`\`yaml
retention: 24h
namespaces:
  payments:
    tombstone_retention: 30d
    backoff_cap: 1m
\`\`\`

The guard's [routes](../guard.md#routes) and [webhooks](../webhooks.md#settings) are also configured in the file.

## The inbox

These fields exist only in the file. A webhook uses the inbox if it lists \`targets\`. Changes apply without a restart,
unless the sidecar started with neither an HTTP listener nor a topic.

### Targets

\`targets\` maps names to destinations. \`upstream\`, the service behind the proxy, is built in.

${fieldsTable(targetFields())}

### Topics

\`topics\` lists the names that Enqueue accepts. Topics need no HTTP listener.

${fieldsTable(topicFields())}

### Limits

The \`inbox\` field of a webhook or topic limits what is stored for it.

${fieldsTable(limitFields())}

## The injector

\`onceward inject\`, the Kubernetes admission webhook ([kubernetes.md](../kubernetes.md)), is a separate process.
It reads its settings from the environment only. The chart sets the required ones.

${injectorSettingsTable()}
`;
}
