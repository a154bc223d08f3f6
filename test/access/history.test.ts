import { expect, it, onTestFinished } from "vitest";
import { startSecured, TOKENS } from "../support/secured.ts";
import { bearer, tlsClient } from "./wire.ts";

it("shows the tokens of earlier attempts only where it shows the record's", async () => {
  const sidecar = await startSecured();
  const client = tlsClient(sidecar);
  onTestFinished(async () => {
    client.close();
    await sidecar.stop();
  });
  const [address, asCaller] = [{ namespace: "payments", key: "order" }, bearer(TOKENS.caller)];
  const fencingToken = (await client.begin({ address }, asCaller)).attempt?.fencingToken ?? "";
  await client.complete({ address, fencingToken, kind: "RETRYABLE", retryAfterMs: 60_000 }, asCaller);
  for (const role of ["observer", "caller", "operator"] as const) {
    const { record } = await client.get({ address }, bearer(TOKENS[role]));
    expect(record).toMatchObject({ fencingToken: "0", history: [{ fencingToken: "0", ending: "RETRYABLE" }] });
    const shown = { fencingToken: role === "operator" ? fencingToken : "0" };
    const { records } = await client.listRecords({ namespace: "payments" }, bearer(TOKENS[role]));
    expect(records).toMatchObject([{ ...shown, history: [shown] }]);
  }
});
