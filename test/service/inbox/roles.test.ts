import { expect, it, onTestFinished } from "vitest";
import { startSecured, TOKENS } from "../../support/secured.ts";

const ROLES = ["observer", "caller", "operator"] as const;
const NEEDED = {
  ...{ ListQueues: "observer", ListDeliveries: "observer", ListGaps: "observer", Enqueue: "caller" },
  ...{ GetEvent: "operator", Redrive: "operator", Discard: "operator", Replay: "operator" },
};

it("admits each inbox call from its role upwards, and only in a granted namespace", async () => {
  const sidecar = await startSecured({ server: "none", env: { ONCEWARD_WEB_LISTEN: "127.0.0.1:0" } });
  onTestFinished(() => sidecar.stop());
  const isAdmitted = async (rpc: string, role: (typeof ROLES)[number], namespace: string) => {
    const headers = { "content-type": "application/json", authorization: `Bearer ${TOKENS[role]}` };
    const init = { method: "POST", headers, body: JSON.stringify({ namespace }) };
    const response = await fetch(`http://${sidecar.ready.web}/onceward.v1.InboxService/${rpc}`, init);
    await response.arrayBuffer();
    expect([200, 400, 403]).toContain(response.status);
    return response.status !== 403;
  };
  for (const [rpc, role] of Object.entries(NEEDED)) {
    const admitted = await Promise.all(ROLES.map((one) => isAdmitted(rpc, one, "payments")));
    expect(ROLES[admitted.indexOf(true)], rpc).toBe(role);
    expect(await isAdmitted(rpc, "operator", "other"), rpc).toBe(false);
  }
});
