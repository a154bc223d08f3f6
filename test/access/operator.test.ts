import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { startSecured, TOKENS } from "../support/secured.ts";
import { freshFolder } from "../support/sidecar.ts";

it("the operator's calls show each role only what it may see, and audit the credential", async () => {
  const { path, remove } = freshFolder();
  onTestFinished(remove);
  writeFileSync(join(path, "keys"), Buffer.alloc(32, 1).toString("base64"));
  const sidecar = await startSecured({ server: "none", env: { ONCEWARD_ENCRYPTION_KEYS: join(path, "keys") } });
  const open = (token: string) => {
    const client = openOnceward({ address: sidecar.address, token });
    onTestFinished(() => client.close());
    return client;
  };
  onTestFinished(() => sidecar.stop());
  const [root, operator, observer] = [open(TOKENS.root), open(TOKENS.operator), open(TOKENS.observer)];
  await root.call("AdminService/Upgrade", { actor: "release", format: 3 });
  const begin = async (address: object) =>
    (await root.call("IdempotencyService/Begin", { address })).attempt?.fencingToken;
  const [done, retryable] = [
    { namespace: "payments", operation: "a", key: "k" },
    { namespace: "payments", operation: "b", key: "k" },
  ];
  const result = { body: "secret", reference: "secret", metadata: { card: "secret" } };
  await root.call("IdempotencyService/Complete", {
    address: done,
    fencingToken: await begin(done),
    kind: "SUCCEEDED",
    result,
  });
  const fencingToken = await begin(retryable);
  await root.call("IdempotencyService/Checkpoint", { address: retryable, fencingToken, name: "half", data: "secret" });
  await root.call("IdempotencyService/Complete", { address: retryable, fencingToken, kind: "RETRYABLE" });
  await begin({ namespace: "foreign", key: "k" });

  const find = async (client: typeof root) =>
    JSON.stringify((await client.call("AdminService/FindRecords", { namespace: "payments", key: "k" })).records);
  expect(await find(operator)).toContain(`"${fencingToken}"`);
  expect(await find(operator)).not.toContain("secret");
  for (const client of [observer, open(TOKENS.caller)]) {
    expect(await find(client)).toContain('"history":[{');
    expect(await find(client)).not.toMatch(/secret|"fencingToken":"[1-9]|"bodySha256":"\w/);
  }

  const names = async (client: typeof root) => (await client.admin.namespaces()).map(({ namespace }) => namespace);
  await expect.poll(() => names(observer), { timeout: 30_000 }).toEqual(["payments"]);
  expect(await names(root)).toEqual(["foreign", "payments"]);

  await operator.admin.readResult(done, { actor: "on-call", reason: "ticket" });
  expect(await Array.fromAsync(operator.admin.audit({ namespace: "payments" }))).toMatchObject([
    { action: "read_result", actor: "on-call", credential: "operator" },
    { action: "upgrade", namespace: "*", outcome: "done", credential: "root", details: { from: "2", to: "3" } },
    { action: "upgrade", outcome: "requested" },
  ]);
});
