import { expect, it } from "vitest";
import { SECOND } from "../support/commands.ts";
import { INNER as address, OUTER } from "./billing.ts";
import type { Opened } from "./stored.cases.ts";

/** Another build continues what `storeBilling` wrote. */
export function billingCases(on: () => Opened): void {
  it("holds an inner call that has a parent, and finishes it after a release", async () => {
    const { client, pass } = on().serving;
    expect((await client.get({ address })).record?.parent).toEqual(OUTER);
    expect(await client.begin({ address })).toMatchObject({ outcome: "UNRESOLVED" });
    await client.resolve({ address, resolution: "RETRY", reason: "not sent" });
    await pass(SECOND);
    const { attempt } = await client.begin({ address });
    await client.complete({ address, fencingToken: attempt?.fencingToken ?? "", kind: "SUCCEEDED" });
    expect(await client.begin({ address })).toMatchObject({ outcome: "REPLAY" });
  });
}
