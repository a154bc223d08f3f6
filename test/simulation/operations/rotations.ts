/** The rotations of docs/reference/rotation.md. */
import { randomBytes } from "node:crypto";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { Redis } from "ioredis";
import { EXIT_CODE } from "../../../src/base/exit-code.ts";
import { ROLE } from "../../support/postgres-server.ts";
import type { Rehearsal } from "./rehearsal.ts";
import { rollOut } from "./rollouts.ts";
import { CALLER_NAMESPACES, writeCertificates } from "./site.ts";
import type { Counts } from "./verdict.ts";

/** Replaces a file atomically, as an editor does. */
export function editFile(path: string, from: string | RegExp, to: string): void {
  writeFileSync(`${path}.new`, readFileSync(path, "utf8").replace(from, to));
  renameSync(`${path}.new`, path);
}

/** Changes the settings file, and waits until every sidecar has reloaded it. */
export async function reloadSettings(rehearsal: Rehearsal, change: () => unknown): Promise<void> {
  const reloads = () =>
    rehearsal.site.sidecars.map(({ output }) => output.split("reloaded routes and webhooks").length);
  const before = reloads();
  await change();
  await rehearsal.until("the settings to reload", () => reloads().every((count, n) => count !== before[n]));
}

/** The events that wait were signed with the old secret, and the handler then knows only the new one. */
export async function rotateWebhookSecret(rehearsal: Rehearsal): Promise<Counts> {
  const { operator, upstream, file, settings } = rehearsal.site;
  const [secret, values] = [`whsec_${randomBytes(16).toString("hex")}`, { "/run/secrets": file("secrets") }];
  writeFileSync(file("secrets/new"), secret);
  await reloadSettings(rehearsal, () => operator.run("addWebhookSecret", values, { env: settings() }));
  rehearsal.senderSecret = secret;
  await rehearsal.progress();
  upstream.secret = secret;
  await reloadSettings(rehearsal, () => operator.run("removeWebhookSecret", values, { env: settings() }));
  return {};
}

export async function rotateToken(rehearsal: Rehearsal): Promise<Counts> {
  const { operator, file } = rehearsal.site;
  await operator.run("addToken", { "--namespace payments": `--namespace ${CALLER_NAMESPACES}` });
  await rehearsal.checkEachSidecar("checkNewToken");
  await operator.run("replaceToken", {});
  editFile(file("access.yaml"), /^.*name: payments-api.*\n/m, "");
  await rehearsal.checkEachSidecar("checkOldToken", { statuses: [EXIT_CODE.usage] });
  return {};
}

export async function rotateCertificates(rehearsal: Rehearsal): Promise<Counts> {
  const { operator, sidecars, file } = rehearsal.site;
  writeCertificates(file("new"), "Second CA");
  await operator.run("addCa", {});
  await rehearsal.checkEachSidecar("checkClientCertificate");
  await operator.run("replaceCertificates", {});
  await rehearsal.checkEachSidecar("checkServerCertificate");
  await rehearsal.progress();
  await operator.run("removeCa", {});
  await rehearsal.progress();
  // Only a new connection shows that a client has loaded the new files.
  for (const { grpc } of sidecars) grpc.cut();
  return {};
}

/** The old secret is not removed, because its records expire only after days. */
export async function rotateFingerprintSecret(rehearsal: Rehearsal): Promise<Counts> {
  for (const block of ["addFingerprintSecret", "useFingerprintSecret"] as const) {
    await rehearsal.site.operator.run(block, {});
    await rollOut(rehearsal);
  }
  return {};
}

/** Both password rotations end by closing the sidecars' connections, so that they must log in again. */
export async function rotateRedisPassword({ site }: Rehearsal): Promise<Counts> {
  for (const block of ["addRedisPassword", "replaceRedisPassword", "removeRedisPassword"] as const) {
    await site.operator.run(block, { "redis://cache:6379": site.adminUrls.redis });
  }
  const admin = new Redis(site.adminUrls.redis);
  const closed = await admin.call("CLIENT", "KILL", "USER", "onceward").finally(() => admin.disconnect());
  return { "closed connections": Number(closed) };
}

export async function rotatePostgresPassword({ site }: Rehearsal): Promise<Counts> {
  const values = { "postgres://admin@db-host:5432/onceward": site.adminUrls.postgres, "ROLE onceward": `ROLE ${ROLE}` };
  await site.operator.run("changePostgresPassword", values);
  const closed = await site.postgres.sql(
    `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '${ROLE}'`,
  );
  return { "closed connections": closed.length };
}
