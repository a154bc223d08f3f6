/** The code blocks of the manual that the campaign runs, and the example values that it replaces in them. */
import { page } from "../../docs/followed.ts";

interface Source {
  readonly page: string;
  /** The name in the block's `tried` comment. */
  readonly mark: string;
  /** Its position among the page's blocks with that name, from 0. */
  readonly nth?: number;
  /** The examples to replace. Each must be in the block, so that no command runs with an example's address. */
  readonly values?: readonly string[];
}

const [UPGRADING, ROTATION, BACKUP, MOVING] = ["upgrading", "reference/rotation", "backup", "reference/moving-a-store"];
const [CACHE, OLD_HOST, NEW_HOST] = [
  "redis://cache:6379",
  "redis://old-host:6379",
  "redis-cluster://new-host:6379",
] as const;
const NAMESPACE = "--namespace payments";

export const BLOCKS = {
  checkNewSettings: { page: UPGRADING, mark: "upgrade" },
  waitForSidecar: { page: UPGRADING, mark: "upgrade", nth: 1 },
  checkUpgrade: { page: UPGRADING, mark: "upgrade", nth: 2 },
  checkOldSettings: { page: UPGRADING, mark: "rollback" },
  addWebhookSecret: { page: ROTATION, mark: "secret", values: ["/run/secrets"] },
  removeWebhookSecret: { page: ROTATION, mark: "secret", nth: 1, values: ["/run/secrets"] },
  addToken: { page: ROTATION, mark: "token", values: [NAMESPACE] },
  checkNewToken: { page: ROTATION, mark: "token", nth: 1 },
  replaceToken: { page: ROTATION, mark: "token", nth: 2 },
  checkOldToken: { page: ROTATION, mark: "token", nth: 3 },
  addCa: { page: ROTATION, mark: "certificates" },
  checkClientCertificate: { page: ROTATION, mark: "certificates", nth: 1 },
  replaceCertificates: { page: ROTATION, mark: "certificates", nth: 2 },
  checkServerCertificate: { page: ROTATION, mark: "certificates", nth: 3 },
  removeCa: { page: ROTATION, mark: "certificates", nth: 4 },
  addFingerprintSecret: { page: ROTATION, mark: "fingerprint" },
  useFingerprintSecret: { page: ROTATION, mark: "fingerprint", nth: 1 },
  addRedisPassword: { page: ROTATION, mark: "redis password", values: [CACHE] },
  replaceRedisPassword: { page: ROTATION, mark: "redis password", nth: 1, values: [CACHE] },
  removeRedisPassword: { page: ROTATION, mark: "redis password", nth: 2, values: [CACHE] },
  changePostgresPassword: {
    page: ROTATION,
    mark: "postgres password",
    values: ["postgres://admin@db-host:5432/onceward", "ROLE onceward"],
  },
  addKey: { page: "reference/encryption", mark: "key" },
  upgradeForEncryption: { page: "reference/encryption", mark: "encrypt" },
  forceUpgradeForEncryption: { page: "reference/encryption", mark: "force" },
  backUp: { page: BACKUP, mark: "backup", values: [OLD_HOST, "onceward.backup", "./restored"] },
  checkMerge: { page: BACKUP, mark: "loss", values: [CACHE] },
  merge: { page: BACKUP, mark: "loss", nth: 1, values: [CACHE] },
  acceptLoss: { page: BACKUP, mark: "loss", nth: 2 },
  readGapWindow: { page: BACKUP, mark: "loss", nth: 3 },
  resumeMerged: { page: BACKUP, mark: "loss", nth: 4, values: ["--target audit", NAMESPACE] },
  copy: { page: MOVING, mark: "copy", values: [OLD_HOST, NEW_HOST] },
  finishCopy: { page: MOVING, mark: "finish", values: [OLD_HOST, NEW_HOST] },
  findOutage: { page: "runbook", mark: "outage", values: ["--target audit"] },
  pause: { page: "runbook", mark: "outage", nth: 1, values: ["--target audit", "audit is down"] },
  resumeAndRedrive: { page: "runbook", mark: "outage", nth: 2, values: ["--target audit", "audit is fixed"] },
  reconcile: {
    page: "reconcile",
    mark: "export",
    values: ["2026-11-30T00:00Z..2026-11-30T18:00Z", "--margin 5m", "export of 30 November"],
  },
} as const satisfies Record<string, Source>;

export type BlockName = keyof typeof BLOCKS;
export type Values<Name extends BlockName> = (typeof BLOCKS)[Name] extends { values: readonly (infer Example)[] }
  ? Readonly<Record<Example & string, string>>
  : Readonly<Record<string, never>>;

interface WrongStep {
  readonly effect: string;
  readonly block: BlockName;
  readonly edits: Readonly<Record<string, string>>;
}

/** Mistakes that a page could have. Each command still succeeds, so only the verdict can find them. */
export const PLANTS = {
  "swap-statuses": {
    effect: "reconcile takes failed for succeeded, so payments are lost and duplicated",
    block: "reconcile",
    edits: { "status=succeeded --failed-where status=failed": "status=failed --failed-where status=succeeded" },
  },
  "release-pending": {
    effect: "reconcile takes pending for failed, so payments are charged twice",
    block: "reconcile",
    edits: { "--failed-where status=failed": "--failed-where status=failed --failed-where status=pending" },
  },
  discard: {
    effect: "the outage ends with discard instead of redrive, so events are lost",
    block: "resumeAndRedrive",
    edits: { "inbox redrive": "inbox discard", ": redrove": ": discarded" },
  },
  "drop-secret": {
    effect: "the new fingerprint secret replaces the old one, so retries are rejected",
    block: "useFingerprintSecret",
    edits: { ",$(cat old.secret)": "" },
  },
} as const satisfies Record<string, WrongStep>;
export type Plant = keyof typeof PLANTS;

export interface Command {
  readonly line: string;
  /** The start of the output that the page shows, without its queue, names and counts. Empty if it shows none. */
  readonly prints: string;
}

/**
 * Returns the commands of a block. They run the installed `onceward`.
 * @throws {Error} if the page lacks the block, or the block lacks one of the values.
 */
export function commandsOf(
  name: BlockName,
  values: Readonly<Record<string, string>>,
  plants: readonly Plant[] = [],
): Command[] {
  const { page: stem, mark, nth = 0 }: Source = BLOCKS[name];
  const where = `block ${nth + 1} of "tried: ${mark}" in docs/${stem}.md`;
  const blocks = page(`docs/${stem}.md`).matchAll(new RegExp(`<!-- tried: ${mark} -->\\n *\`\`\`sh\\n([^\`]*)`, "g"));
  let text = [...blocks][nth]?.[1];
  if (text === undefined) throw new Error(`${where} is missing`);
  const planted = plants.filter((plant) => PLANTS[plant].block === name).map((plant) => PLANTS[plant].edits);
  for (const [example, value] of [...planted, values].flatMap((edits) => Object.entries(edits))) {
    if (!text.includes(example)) throw new Error(`${where} does not contain ${example}`);
    text = text.replaceAll(example, () => value);
  }
  const commands = text.replace(/\\\n */g, "").matchAll(/^ *([^#\s].*)(?:\n *# (.*))?/gm);
  return [...commands].map(([, line = "", shown = ""]) => ({ line, prints: fixedPartOf(shown) }));
}

function fixedPartOf(shown: string): string {
  return shown.replace(/^\S+ to \S+: /, "").replace(/(:| {2}| \d).*/, "");
}
