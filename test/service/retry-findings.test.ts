import { expect, it, onTestFinished } from "vitest";
import { BOUND, bearer, metric, postJson, tlsClient } from "../access/wire.ts";
import { startSecured, TOKENS } from "../support/secured.ts";
import { times } from "../support/times.ts";

it("a sidecar reports abnormal callers, and names a key only to credentials for its namespace", async () => {
  const sidecar = await startSecured();
  const client = tlsClient(sidecar);
  onTestFinished(async () => {
    client.close();
    await sidecar.stop();
  });
  const root = bearer(TOKENS.root);
  const run = async (operation: string, key: string, { owner = "", payload = key, fails = false } = {}) => {
    const address = { namespace: operation === "stuck" ? "private" : "default", operation, key };
    const { attempt } = await client.begin({ address, owner, fingerprint: { payload: Buffer.from(payload) } }, root);
    if (!attempt) return;
    await client.complete({ address, fencingToken: attempt.fencingToken, kind: fails ? "FAILED" : "SUCCEEDED" }, root);
  };
  await times(100, (n) => run("shop", `order-${n}`, { owner: `shopper-${n}`, fails: n % 20 === 0 }));
  await times(100, (n) => run("shop", `order-${n}`, { owner: "job" }));
  await times(60, (n) => run("shop", `card-${n}`, { owner: "tester", fails: true }));
  await times(90, (n) => run("resent", `try-${n}`, { payload: `request-${n % 30}` }));
  await run("stuck", "secret-key");
  await times(100, () => run("stuck", "secret-key"));

  const findingsFor = async (token: string) => {
    const { body } = await postJson(sidecar, "AdminService/GetRetryStats", {}, { token });
    const anomalies = body.anomalies as Record<string, string>[];
    return anomalies.map(({ operation, caller, explanation }) => `${operation} ${caller}: ${explanation}`).sort();
  };
  const granted = [
    "resent root: 30 requests were each sent under 3 keys",
    expect.stringMatching(/^shop tester: 100% of attempts fail; normal is/),
  ];
  await expect
    .poll(() => findingsFor(TOKENS.root), BOUND)
    .toEqual([...granted, 'stuck root: 100 duplicates of the key "secret-key"']);
  expect(await findingsFor(TOKENS.observer)).toEqual(granted);
  const series = 'onceward_retry_anomalies{onceward_namespace="private",onceward_feature="duplicates"}';
  expect(await metric(sidecar, series)).toBe(1);
  expect((await sidecar.metrics()) + sidecar.stdout() + sidecar.stderr()).not.toContain("secret-key");
});
