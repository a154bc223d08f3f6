import { describe, expect, it } from "vitest";
import type { BeginRequest } from "../../src/api/gen/onceward/v1/BeginRequest.ts";
import { begin } from "../../src/service/idempotency/begin.ts";
import { complete } from "../../src/service/idempotency/complete.ts";
import { address, freshNamespace, LEASE } from "../support/commands.ts";
import { beginCall, caller, completeCall, serviceOver } from "../support/service.ts";
import type { Harness } from "./harness.ts";

const SECRET = `one=${Buffer.alloc(32, 1).toString("base64")}`;
const AS_JSON = { json: '{ "currency": "EUR", "amount": 100 }' };
const AS_CLIENT = { payload: Buffer.from('{"amount":100,"currency":"EUR"}') };

/** Requests as a generated stub sends them, from the service to the store. */
export function stubCases(on: () => Harness): void {
  describe("a retry after a crash", () => {
    it.each([
      [undefined, undefined, "UNRESOLVED"],
      [undefined, "TAKE_OVER", "STARTED"],
      ["take_over", undefined, "STARTED"],
      ["take_over", "HOLD", "UNRESOLVED"],
      ["hold", undefined, "UNRESOLVED"],
      ["hold", "TAKE_OVER", "STARTED"],
    ] as const)(
      "with the namespace policy %s and the Begin's policy %s is %s",
      async (policy, lapsePolicy, outcome) => {
        const namespace = freshNamespace();
        const deps = serviceOver(on().store, { namespaces: { [namespace]: policy ? { lapse_policy: policy } : {} } });
        const request = { address: address({ namespace }), ...(lapsePolicy && { lapsePolicy }) };
        expect((await begin(deps, beginCall(request), caller())).outcome).toBe("STARTED");
        await on().advance(LEASE);
        expect((await begin(deps, beginCall(request), caller())).outcome).toBe(outcome);
      },
    );
  });

  describe.each([
    ["without a secret", ""],
    ["with a secret", SECRET],
  ])("one request from a stub and a client library, %s", (_title, secrets) => {
    it.each([
      ["the stub", AS_JSON, AS_CLIENT],
      ["the client", AS_CLIENT, AS_JSON],
    ])("is replayed if %s comes first", async (_first, first, second) => {
      const deps = serviceOver(on().store, { env: { ONCEWARD_FINGERPRINT_SECRETS: secrets } });
      const at = address();
      const send = (fingerprint: BeginRequest["fingerprint"] = null) =>
        begin(deps, beginCall({ address: at, fingerprint }), caller());
      const { attempt } = await send(first);
      await complete(deps, completeCall(String(attempt?.fencingToken), { address: at }));
      expect((await send(second)).outcome).toBe("REPLAY");
      expect((await send({ json: '{"amount":101,"currency":"EUR"}' })).outcome).toBe("MISMATCH");
      expect((await send({ payload: Buffer.from('{"amount":101,"currency":"EUR"}') })).outcome).toBe("MISMATCH");
    });
  });
}
