/** What the journal says about a client's calls, and a client after an amendment. Every client runs these scenarios. */
import { describe, expect, it, onTestFinished } from "vitest";
import { openClient } from "../support/grpc.ts";
import { freshFolder, startProcess } from "../support/sidecar.ts";
import type { DriverProcess } from "./stalls.ts";

const address = { operation: "pay", key: "payout-1" };

async function open(driver: DriverProcess) {
  const folder = freshFolder();
  const env = { ONCEWARD_STORE: `embedded:${folder.path}`, ONCEWARD_JOURNAL: "1d", ONCEWARD_WEB_LISTEN: "127.0.0.1:0" };
  const sidecar = await startProcess(env);
  const client = openClient(sidecar.ready.listen);
  onTestFinished(async () => {
    client.close();
    sidecar.signal("SIGKILL");
    await sidecar.exited;
    folder.remove();
  });
  const admin = async (rpc: string, request: object) => {
    const init = { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(request) };
    return Object(await (await fetch(`http://${sidecar.ready.web}/onceward.v1.AdminService/${rpc}`, init)).json());
  };
  const call = async (kind: "once" | "ask", fields: object = {}): Promise<object> => {
    const calls = [{ [kind]: { ...address, effect: { returns: "sent" }, ...fields } }];
    return JSON.parse(await driver.drive(sidecar.ready.listen, JSON.stringify(calls)))[0];
  };
  const crash = async (): Promise<void> => {
    const { attempt } = await client.begin({ address, lapsePolicy: "HOLD" });
    await client.renew({ address, fencingToken: attempt?.fencingToken ?? 0, endLease: true });
  };
  return { client, admin, call, crash };
}

export function journalCases(driver: () => DriverProcess): void {
  describe("with a journal,", () => {
    it("a result that ask found is listed as LOOKUP, and its record keeps the lapsed attempt", async () => {
      const { client, admin, call, crash } = await open(driver());
      await crash();
      const target = { happened: true, returns: "found" };
      expect(await call("ask", { target })).toMatchObject({ returns: "found", effect_runs: 0 });
      const { outcomes } = await admin("ListOutcomes", {});
      expect(outcomes).toMatchObject([{ address, state: "SUCCEEDED", ending: "LOOKUP", attempts: 1 }]);
      expect((await client.get({ address })).record?.history).toMatchObject([{ number: 1, ending: "LAPSED" }]);
    });

    it("an effect that runs after ask found nothing is listed as COMPLETED", async () => {
      const { admin, call, crash } = await open(driver());
      await crash();
      expect(await call("ask", { target: { happened: false } })).toMatchObject({ returns: "sent", effect_runs: 1 });
      expect((await admin("ListOutcomes", {})).outcomes).toMatchObject([{ ending: "COMPLETED", attempts: 2 }]);
    });

    it("a retry gets the amended outcome, and does not run the effect", async () => {
      const { admin, call } = await open(driver());
      const amend = async (decision: object): Promise<void> => {
        const [{ fencingToken }] = (await admin("FindRecords", address)).records;
        const request = { address, fencingToken, amend: true, reason: "statement", ...decision };
        expect(await admin("Resolve", request)).toEqual({ outcome: "RESOLVED" });
      };
      expect(await call("once")).toMatchObject({ returns: "sent", effect_runs: 1 });
      await amend({ resolution: "FAILED" });
      expect(await call("once")).toMatchObject({ error: "not_run", outcome: "FAILED", effect_runs: 0 });
      await amend({ resolution: "SUCCEEDED", result: { body: btoa('"corrected"') } });
      expect(await call("once")).toMatchObject({ returns: "corrected", effect_runs: 0 });
    });
  });
}
