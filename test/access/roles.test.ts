import * as grpc from "@grpc/grpc-js";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { METHODS } from "../../src/api/gen/messages.ts";
import { fieldsOf, writeMessage } from "../../src/api/table-codec.ts";
import { ROLES, type Role } from "../../src/config/access/grant.ts";
import { RPCS } from "../../src/service/rpcs.ts";
import { eventually } from "../support/eventually.ts";
import { type Client, refusalIn } from "../support/grpc.ts";
import { openKeepAlive } from "../support/keep-alive.ts";
import { type SecuredSidecar, startSecured, TOKENS } from "../support/secured.ts";
import { openSession } from "../support/session.ts";
import { BOUND, bearer, postJson, tlsClient } from "./wire.ts";

/** The lowest role for each RPC. It is written out here so that a change of `rpcs.ts` cannot go unnoticed. */
const SPECIFIED: Readonly<Record<Role, Readonly<Record<string, readonly string[]>>>> = {
  observer: {
    IdempotencyService: ["Get"],
    SequenceService: ["Get", "ListStreams"],
    LeaseService: ["Inspect", "List", "CheckFence"],
    AdminService: [
      "ListRecords",
      "GroupRecords",
      "FindRecords",
      "ListNamespaces",
      "ListOutcomes",
      "GetServerInfo",
      "GetStats",
      "GetActivity",
      "GetRetryStats",
    ],
    InboxService: ["ListQueues", "ListDeliveries", "ListGaps"],
  },
  caller: {
    IdempotencyService: [
      "Begin",
      "BeginBatch",
      "Complete",
      "CompleteBatch",
      "Renew",
      "Checkpoint",
      "Release",
      "Session",
    ],
    SequenceService: ["Advance"],
    LeaseService: ["Acquire", "Renew", "Release", "KeepAlive"],
    InboxService: ["Enqueue"],
  },
  operator: {
    SequenceService: ["Reset", "Skip"],
    LeaseService: ["ForceRelease"],
    AdminService: [
      "Resolve",
      "Forget",
      "StartRun",
      "ApplyRun",
      "EndRun",
      "Erase",
      "ReadResult",
      "ListAudit",
      "Upgrade",
      "AcceptLoss",
      "ReadBackup",
      "Merge",
    ],
    InboxService: ["GetEvent", "Redrive", "Discard", "Replay", "PauseQueue", "ResumeQueue"],
  },
};
/** RPCs whose requests name no namespace. */
const WITHOUT_NAMESPACE = [
  "AdminService/GetServerInfo",
  "AdminService/GetStats",
  "AdminService/GetRetryStats",
  "AdminService/ListNamespaces",
];

const ROWS = Object.entries(RPCS).flatMap(([service, rpcs]) =>
  Object.keys(rpcs).map((name) => {
    const method = `${service}/${name}`;
    const role = ROLES.find((one) => SPECIFIED[one][service]?.includes(name));
    const { request = "", requestStream = false } = METHODS[`onceward.v1.${method}`] ?? {};
    return { method, role, request, requestStream };
  }),
);
const UNARY = ROWS.filter(({ requestStream }) => !requestStream);
const SESSION_CALLS = fieldsOf("onceward.v1.SessionRequest").filter(({ oneof }) => oneof === "call");

/** `""` is the granted namespace `default`. */
const NAMESPACES = ["payments", "", "foreign"];
const SENDERS = { ...TOKENS, nobody: undefined };
const CASES = Object.entries(SENDERS).flatMap(([sender, token]) =>
  NAMESPACES.map((namespace) => ({ sender, token, namespace })),
);
type Case = (typeof CASES)[number];

let sidecar: SecuredSidecar;
let client: Client;
beforeAll(async () => {
  sidecar = await startSecured();
  client = tlsClient(sidecar);
});
afterAll(async () => {
  client.close();
  await sidecar.stop();
});

/** A request that names the namespace and nothing else. If it is allowed, it may still be invalid. */
function requestIn(namespace: string, type: string): object {
  const fields = fieldsOf(type);
  const items = fields.find(({ name }) => name === "items");
  if (items !== undefined) return { items: [requestIn(namespace, String(items.type))] };
  if (fields.some(({ name }) => name === "address")) return { address: { namespace, key: "k" } };
  return fields.some(({ name }) => name === "namespace") ? { namespace } : {};
}

function expected({ sender, namespace }: Case, needed: Role | undefined, hasNamespace = true): string {
  if (sender === "nobody" || sender === "unknown") return "UNAUTHENTICATED";
  if (sender === "root") return "allowed";
  const ranks: readonly unknown[] = ["observer", "caller", "operator"];
  const isHighEnough = ranks.indexOf(sender) >= ranks.indexOf(needed);
  return isHighEnough && (namespace !== "foreign" || !hasNamespace) ? "allowed" : "PERMISSION_DENIED";
}

/** Runs every case, and compares all verdicts at once. `send` resolves to the name of a status. */
async function expectVerdicts(send: (one: Case) => Promise<string>, verdictOf: (one: Case) => string): Promise<void> {
  const label = ({ sender, namespace }: Case) => `${sender} in "${namespace}"`;
  const verdict = (code: string) => (["OK", "INVALID_ARGUMENT"].includes(code) ? "allowed" : code);
  const got = await Promise.all(CASES.map(async (one) => `${label(one)}: ${verdict(await send(one))}`));
  expect(got).toEqual(CASES.map((one) => `${label(one)}: ${verdictOf(one)}`));
}

/** The status of a batch is that of its only item. */
function statusOfItem(response: unknown): string {
  const { items }: { items?: { error?: { code: number } | null }[] } = Object(response);
  return grpc.status[items?.[0]?.error?.code ?? 0] ?? "";
}

describe("the table of RPCs", () => {
  it("has every RPC of the contract, and each has a specified role", () => {
    const contract = Object.keys(METHODS).filter((name) => name.startsWith("onceward.v1."));
    expect(ROWS.map(({ method }) => `onceward.v1.${method}`).sort()).toEqual(contract.sort());
    expect(ROWS.filter(({ role }) => role === undefined)).toEqual([]);
  });

  it("has no stream that this file does not test", () => {
    const streams = ROWS.filter(({ requestStream }) => requestStream).map(({ method }) => method);
    expect(streams).toEqual(["IdempotencyService/Session", "LeaseService/KeepAlive"]);
  });
});

describe.each(UNARY)("$method needs $role", ({ method, role, request }) => {
  // These affect every namespace, so they need access to all of them.
  const verdictOf = (one: Case) =>
    ["AdminService/Upgrade", "AdminService/AcceptLoss", "AdminService/ReadBackup", "AdminService/Merge"].includes(
      method,
    )
      ? expected({ ...one, namespace: "foreign" }, role)
      : expected(one, role, !WITHOUT_NAMESPACE.includes(method));

  it("over gRPC", () =>
    expectVerdicts(async ({ token, namespace }) => {
      const message = requestIn(namespace, request);
      try {
        if (method.endsWith("/BeginBatch")) return statusOfItem(await client.beginBatch(message, bearer(token)));
        if (method.endsWith("/CompleteBatch")) return statusOfItem(await client.completeBatch(message, bearer(token)));
        await client.raw(`/onceward.v1.${method}`, writeMessage(request, message), bearer(token));
        return "OK";
      } catch (error) {
        return grpc.status[(error as grpc.ServiceError).code];
      }
    }, verdictOf));

  it("over JSON", () =>
    expectVerdicts(async ({ token, namespace }) => {
      const { status, body, challenge } = await postJson(sidecar, method, requestIn(namespace, request), { token });
      expect(challenge).toBe(status === 401 ? "Bearer" : undefined);
      const codes: Record<number, string> = {
        400: "INVALID_ARGUMENT",
        401: "UNAUTHENTICATED",
        403: "PERMISSION_DENIED",
      };
      return status === 200 ? statusOfItem(body) : (codes[status] ?? String(status));
    }, verdictOf));
});

describe("a stream needs caller", () => {
  it.each(SESSION_CALLS)("for $name on a Session", ({ name, type }) =>
    expectVerdicts(
      async ({ token, namespace }) => {
        const session = openSession(client, bearer(token));
        const response = await session.call({ [name]: requestIn(namespace, String(type)) }).catch(() => undefined);
        const { code } = await session.halfClose();
        if (response === undefined) return code;
        return response.error ? refusalIn(response.error).code : statusOfItem(Reflect.get(response, name));
      },
      (one) => expected(one, "caller"),
    ),
  );

  it("for KeepAlive", () =>
    expectVerdicts(
      async ({ sender, token, namespace }) => {
        const at = { namespace, resource: sender };
        const { leaseId, fencingToken } = await client.acquire(at, bearer(TOKENS.root));
        const kept = openKeepAlive(client, { ...at, leaseId, fencingToken }, bearer(token));
        await Promise.race([kept.ended, new Promise((resolve) => kept.stream.once("data", resolve))]);
        return (await kept.halfClose()).code;
      },
      (one) => expected(one, "caller"),
    ));
});

describe("a batch", () => {
  it("executes its granted items and none of the others", async () => {
    const items = ["payments", "foreign", ""].map((namespace) => ({ address: { namespace, key: "mixed" } }));
    const response = await client.beginBatch({ items }, bearer(TOKENS.caller));
    const results = response.items.map((item) => item.response?.outcome ?? (item.error && refusalIn(item.error).code));
    expect(results).toEqual(["STARTED", "PERMISSION_DENIED", "STARTED"]);
    expect(await client.get(items[1] ?? {}, bearer(TOKENS.root))).toMatchObject({ found: false });
  });
});

describe("a rejection", () => {
  it("names the caller, its role and the namespace", async () => {
    const forget = (namespace: string, token: string) =>
      client.forget({ address: { namespace, key: "k" } }, bearer(token));
    await expect(forget("payments", TOKENS.observer)).rejects.toMatchObject({
      details: "observer has the role observer, but this call in namespace payments needs operator",
    });
    await expect(forget("foreign", TOKENS.operator)).rejects.toMatchObject({
      details: expect.stringContaining("operator (role operator) has no access in namespace foreign"),
    });
  });

  it("is logged once a minute for each reason, without the token", async () => {
    for (let n = 0; n < 20; n++) await client.getStats({}, bearer(TOKENS.unknown)).catch(() => {});
    await eventually(() => sidecar.stdout().includes('"rejection":"unknown_token"'), BOUND);
    const minutes = Math.ceil(Number((await client.getStats({}, bearer(TOKENS.root))).uptimeMs) / 60_000);
    expect(sidecar.stdout().split('"rejection":"unknown_token"').length - 1).toBeLessThanOrEqual(minutes);
    expect(sidecar.stdout() + (await sidecar.metrics())).not.toMatch(/ow_\w{20}/);
  });

  it.each([TOKENS.caller, `Basic ${TOKENS.caller}`, "Bearer", `Bearer ${TOKENS.caller} x`])(
    "follows the malformed header %s",
    async (authorization) => {
      await expect(client.getStats({}, { metadata: { authorization } })).rejects.toMatchObject({
        details: 'the authorization header must be "Bearer" followed by a token',
      });
    },
  );
});
