import { expect, it } from "vitest";
import type { RpcRequest } from "../../../clients/typescript/src/rpc.ts";
import { causeName } from "../../../src/domain/cause.ts";
import { LEASE, MINUTE } from "../../support/commands.ts";
import { operatorOver, WHO } from "../../support/operator.ts";
import { openReference } from "../../support/reference-store.ts";

type Filter = RpcRequest<"AdminService/ListRecords">;

async function open() {
  const harness = await openReference();
  const { namespace, call, at, begin, fail } = await operatorOver(harness.store);
  const list = async (filter: Filter = {}) =>
    (await call("AdminService/ListRecords", { namespace, ...filter })).records;
  /** Lets an attempt lapse, after it has saved a cause if there is one. */
  const lapse = async (key: string, failure = "", lapsePolicy: "HOLD" | "TAKE_OVER" = "HOLD") => {
    await harness.advance(MINUTE);
    const fencingToken = (await begin({ key }, { lapsePolicy })).attempt?.fencingToken;
    await harness.advance(1);
    const name = causeName("POST", `/orders/${key}/pay`, failure);
    if (failure !== "") await call("IdempotencyService/Checkpoint", { address: at({ key }), fencingToken, name });
    await harness.advance(LEASE);
  };
  const groups = async () => (await call("AdminService/GroupRecords", { namespace })).groups;
  const keys = async (filter: Filter) => (await list(filter)).map(({ address }) => address?.key).sort();
  return { harness, namespace, call, at, begin, fail, list, lapse, groups, keys };
}

it("groups held records by route and cause, apart from crashes and from what a retry may take over", async () => {
  const { namespace, call, lapse, groups, keys } = await open();
  for (const key of ["o1", "o2", "o3"]) await lapse(key, "status 500, TypeError");
  await lapse("o4", "status 500, TimeoutError");
  await lapse("o5");
  await lapse("o6", "", "TAKE_OVER");
  const found = await groups();
  expect(found.map(({ count, errorPattern, held }) => [count, errorPattern, held]).sort()).toEqual([
    ["1", "", false],
    ["1", "", true],
    ["1", "POST /orders/*/pay: status 500, TimeoutError", true],
    ["3", "POST /orders/*/pay: status 500, TypeError", true],
  ]);
  expect(await keys({ group: found[0]?.id })).toEqual(["o1", "o2", "o3"]);
  expect(await keys({ group: found.find(({ errorPattern, held }) => held && errorPattern === "")?.id })).toEqual([
    "o5",
  ]);
  const { namespaces } = await call("AdminService/ListNamespaces", { recount: true });
  const { unfinished } = namespaces.find((one) => one.namespace === namespace) ?? {};
  expect(unfinished).toMatchObject([{ state: "UNKNOWN", count: "6", held: "5" }]);
});

it("matches a cause only on request, or with the state unknown", async () => {
  const { lapse, fail, keys } = await open();
  await lapse("held", "status 500, TypeError");
  await fail({ key: "retryable" }, "TypeError");
  expect(await keys({ errorContains: "typeerror" })).toEqual(["retryable"]);
  expect(await keys({ errorContains: "typeerror", states: ["UNKNOWN"] })).toEqual(["held"]);
  expect(await keys({ errorContains: "typeerror", matchCauses: true })).toEqual(["held", "retryable"]);
});

it("never describes a crash by an earlier error or cause", async () => {
  const { harness, namespace, call, at, begin, fail, list, lapse, groups, keys } = await open();
  const deadLetter = (key: string) => begin({ key }, { maxAttempts: 1 });
  for (const key of ["unknown", "lapsed", "released"]) {
    await lapse(key, "refused");
    await call("AdminService/Resolve", { address: at({ key }), resolution: "RETRY", ...WHO });
    await fail({ key }, "connection refused");
  }
  await lapse("unknown");
  await lapse("lapsed");
  await deadLetter("lapsed");
  await harness.advance(MINUTE);
  const fencingToken = (await begin({ key: "released" })).attempt?.fencingToken;
  await call("IdempotencyService/Release", { address: at({ key: "released" }), fencingToken });
  await deadLetter("released");

  expect(await keys({ errorContains: "refused", matchCauses: true })).toEqual([]);
  expect((await groups()).map(({ errorPattern }) => errorPattern)).toEqual(["", ""]);
  const found = (await call("AdminService/FindRecords", { namespace, key: "lapsed" })).records;
  expect(
    [...(await list()), ...found].map(({ state, lastError, checkpoint }) => [state, lastError, checkpoint]).sort(),
  ).toEqual(["DEAD_LETTERED", "DEAD_LETTERED", "DEAD_LETTERED", "UNKNOWN"].map((state) => [state, "", undefined]));
});

it("does not describe a crash by a cause that was saved in the millisecond of its takeover", async () => {
  const { harness, call, at, begin, keys } = await open();
  const fencingToken = (await begin({ key: "k" }, { lapsePolicy: "TAKE_OVER" })).attempt?.fencingToken;
  await harness.advance(MINUTE);
  const name = causeName("POST", "/pay", "connection refused");
  await call("IdempotencyService/Checkpoint", { address: at({ key: "k" }), fencingToken, name });
  await call("IdempotencyService/Renew", { address: at({ key: "k" }), fencingToken, endLease: true });
  expect((await begin({ key: "k" }, { lapsePolicy: "TAKE_OVER" })).attempt?.number).toBe(2);
  await harness.advance(LEASE + MINUTE);
  expect(await keys({ states: ["UNKNOWN"] })).toEqual(["k"]);
  expect(await keys({ states: ["UNKNOWN"], errorContains: "refused" })).toEqual([]);
});

it("describes a dead letter by what its last attempt reported", async () => {
  const { begin, fail, lapse, keys } = await open();
  await fail({ key: "failed" }, "connection refused");
  await lapse("thrown", "refused", "TAKE_OVER");
  for (const key of ["failed", "thrown"]) await begin({ key }, { maxAttempts: 1 });
  const filter = { errorContains: "refused", states: ["DEAD_LETTERED" as const] };
  expect(await keys({ ...filter, matchCauses: true })).toEqual(["failed", "thrown"]);
  expect(await keys(filter)).toEqual(["failed"]);
});
