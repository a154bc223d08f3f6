import { execFile } from "node:child_process";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { folder } from "../../copy/lab.ts";
import { GUARD_CHOICES } from "../../support/choices.ts";
import { startPooler } from "../../support/postgres-server.ts";
import { MAIN } from "../../support/program.ts";
import { untilReady } from "../../support/ready.ts";
import { killAll, type RunningSidecar, startProcess } from "../../support/sidecar.ts";
import { owned, POLL, server } from "./lab.ts";

const SECRET = "only for this test";

it("guards requests, delivers webhooks and grants leases on two sidecars", { timeout: 180_000 }, async () => {
  const [db, directory] = [await server({ settings: ["fsync = off"] }), folder()];
  const [database, pooler] = [await db.newDatabase(), owned(await startPooler(db))];
  const ledger: string[] = [];
  const upstream = createServer(async (request, response) => {
    const bytes = Buffer.concat(await request.toArray()).length;
    response.end(`receipt ${ledger.push(`${request.url} ${bytes}`)}`);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => killAll().then(() => void upstream.close()));
  await once(upstream, "listening");
  const hook = { scheme: "github", secrets: "env:SECRET" };
  const webhooks = [
    { ...hook, path: "/direct" },
    { ...hook, path: "/inbox", targets: ["upstream"] },
  ];
  writeFileSync(join(directory, "settings.yaml"), JSON.stringify({ webhooks }));
  // One connects directly, and one through PgBouncer.
  const sidecars = await Promise.all(
    [db.url(database), pooler.url(database)].map((url) =>
      startProcess({
        ...{ SECRET, ONCEWARD_STORE: url, ONCEWARD_POSTGRES_TIMEOUT: "30s" },
        ...{ ONCEWARD_CONFIG: join(directory, "settings.yaml"), ONCEWARD_HTTP_LISTEN: "127.0.0.1:0" },
        ...GUARD_CHOICES,
        ONCEWARD_HTTP_UPSTREAM: `127.0.0.1:${(upstream.address() as AddressInfo).port}`,
      }),
    ),
  );
  for (const { ready } of sidecars) {
    await untilReady(ready.ops);
  }
  const postToBoth = async (path: string, body: string, headers: Record<string, string>) => {
    const responses: string[] = [];
    for (const { ready } of sidecars) {
      const response = await fetch(`http://${ready.http}${path}`, { method: "POST", body, headers });
      responses.push(`${response.status} ${await response.text()}`);
    }
    return responses;
  };

  const guarded = await postToBoth("/charges", "100", { authorization: "Bearer a", "idempotency-key": "order-1" });
  expect(guarded).toEqual(["200 receipt 1", "200 receipt 1"]);

  const bodies = { "/direct": "{}", "/inbox": JSON.stringify({ text: "x".repeat(1_500_000) }) };
  for (const [path, body] of Object.entries(bodies)) {
    const signature = `sha256=${createHmac("sha256", SECRET).update(body).digest("hex")}`;
    const responses = await postToBoth(path, body, { "x-github-delivery": "1", "x-hub-signature-256": signature });
    expect(responses.map((text) => text.slice(0, 3))).toEqual(["200", "200"]);
  }
  await expect.poll(() => ledger.length, POLL).toBeGreaterThan(2);

  // mkdir fails if the other command runs at the same time.
  const script = 'mkdir held && echo "$ONCEWARD_FENCING_TOKEN" >> tokens && sleep 0.3 && rmdir held && cat tokens';
  const underLease = async ({ ready }: RunningSidecar) => {
    const args = ["lease", "run", "--resource", "report", "--wait", "30s", "--address", ready.listen];
    const run = promisify(execFile)(process.execPath, [MAIN, ...args, "--", "sh", "-c", script], { cwd: directory });
    return (await run).stdout.trim().split("\n").map(BigInt);
  };
  const [first = 0n, second = 0n] =
    (await Promise.all(sidecars.map(underLease))).find(({ length }) => length === 2) ?? [];
  expect(second).toBeGreaterThan(first);
  expect(ledger).toEqual(["/charges 3", "/direct 2", `/inbox ${bodies["/inbox"].length}`]);
});
