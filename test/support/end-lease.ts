import assert from "node:assert/strict";
import type { Onceward } from "../../clients/typescript/src/index.ts";
import { openClient } from "./grpc.ts";

/** Lets the running attempt of a record lapse, so that a test of a crash can use a long lease. */
export async function endLease(sidecar: string, address: { operation: string; key: string }) {
  const client = openClient(sidecar);
  try {
    const { records } = await client.listRecords({ operation: address.operation, states: ["IN_PROGRESS"] });
    const record = records.find((one) => one.address?.key === address.key);
    const { outcome } = await client.renew({ address, fencingToken: record?.fencingToken ?? 0, endLease: true });
    assert.equal(outcome, "RENEWED");
  } finally {
    client.close();
  }
}

/** Lets every running attempt of a namespace lapse. */
export async function lapseAll({ call }: Pick<Onceward, "call">, namespace = "default"): Promise<void> {
  const { records } = await call("AdminService/ListRecords", { namespace, states: ["IN_PROGRESS"] });
  for (const { address, fencingToken } of records) {
    await call("IdempotencyService/Renew", { address, fencingToken, endLease: true });
  }
}
