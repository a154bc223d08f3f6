import type { Address, CallOptions, ResultInput } from "./arguments.ts";
import { readGroups } from "./groups.ts";
import { type ListedRecord, listedRecord } from "./listed-record.ts";
import { type KindOf, kindOf, nameOf, type Plain, toPlain } from "./native-values.ts";
import { partsOf } from "./result.ts";
import { type CallRpc, type RpcRequest, type RpcResponse, splitOptions } from "./rpc.ts";

export interface GroupOptions extends CallOptions {
  /** Default: the client's namespace. */
  readonly namespace?: string | undefined;
  /** Only records in one of these states. Default: all four. */
  readonly states?: readonly ("inProgress" | "unknown" | "retryable" | "deadLettered")[] | undefined;
  /** Only records that have not changed for this long, in ms. Default: any age. */
  readonly olderThanMs?: number | undefined;
  /** Only records of exactly this operation. */
  readonly operation?: string | undefined;
  /** Only records whose last error contains this text, ignoring case. */
  readonly errorContains?: string | undefined;
}

export interface ListOptions extends GroupOptions {
  /** Only records of the group with this id, as `groups` returns it. */
  readonly group?: string | undefined;
}

/** The fields of FindRecordsRequest in `admin.proto`, such as `namespace`, `stream` and `scope`. */
export type FindOptions = CallOptions & Omit<RpcRequest<"AdminService/FindRecords">, "key">;

export interface FoundRecords extends Omit<RpcResponse<"AdminService/FindRecords">, "records"> {
  /** The records, without results and checkpoint data. An empty list does not prove that the effect did not run. */
  readonly records: readonly ListedRecord[];
}

export interface ReadResultOptions extends CallOptions {
  /** The reason, for the audit log. */
  readonly reason: string;
  readonly actor?: string | undefined;
}

/** The filters of ListAuditRequest in `admin.proto`. */
export type AuditOptions = CallOptions & Omit<RpcRequest<"AdminService/ListAudit">, "pageSize" | "pageToken">;
export type AuditEntry = Plain<RpcResponse<"AdminService/ListAudit">["entries"][number]>;
/** Unfinished records with the same operation and a similar last error. */
export type RecordGroup = Plain<RpcResponse<"AdminService/GroupRecords">["groups"][number]>;
export type NamespaceSummary = Plain<RpcResponse<"AdminService/ListNamespaces">["namespaces"][number]>;

/** The options of an operator's action on a record. */
interface DecisionOptions extends CallOptions {
  /** The reason, for the audit log. */
  readonly reason?: string | undefined;
  /** The person or tool that acts, for the audit log. */
  readonly actor?: string | undefined;
  /** Acts only if the record still has this token, and returns `fenced` otherwise. Default: no check. */
  readonly token?: bigint | undefined;
}

export interface ResolveOptions extends DecisionOptions {
  /** The outcome to store. `retry` means that the effect did not happen, so the next `begin` starts it. */
  readonly resolution: "succeeded" | "failed" | "retry";
  /** Also replaces the outcome of a finished record. It needs `token`, and rejects `retry` and a stream. */
  readonly amend?: boolean | undefined;
  /** The result that retries receive. Ignored with `retry`. */
  readonly result?: ResultInput | undefined;
  /**
   * How long the record prevents the effect from running again, in ms. Ignored with `retry`. Default: the namespace's
   * value, normally 7 days.
   */
  readonly tombstoneRetentionMs?: number | undefined;
  /**
   * Confirms a `retry` that would return `tooOld`, because finished steps, inner calls and effect rows may have
   * expired. Default: false.
   */
  readonly allowOld?: boolean | undefined;
}

export interface ForgetOptions extends DecisionOptions {
  /** Returns `fenced` instead of deleting a finished record. Default: false. */
  readonly onlyUnfinished?: boolean | undefined;
}

export interface ForgetOutcome {
  readonly kind: KindOf<RpcResponse<"AdminService/Forget">["outcome"]>;
  /** The current record, if the outcome is `fenced`. */
  readonly record: ListedRecord | undefined;
}

/** The sidecar's configuration and status. */
export type ServerInfo = Plain<RpcResponse<"AdminService/GetServerInfo">>;
/** The sidecar's counts of outcomes since it started, and the number of unfinished records. */
export type ServerStats = Plain<RpcResponse<"AdminService/GetStats">>;

/** Calls for operators: inspect, resolve and delete records. */
export interface Admin {
  /** Lists the unfinished records of a namespace, in no particular order. Read a finished record with `get`. */
  list(options?: ListOptions): AsyncGenerator<ListedRecord, void>;
  /** Groups the unfinished records of a namespace by operation and error, the largest group first. */
  groups(options?: GroupOptions): Promise<RecordGroup[]>;
  /** Finds the records with this key, in every known operation. */
  find(key: string, options?: FindOptions): Promise<FoundRecords>;
  /** Reads a record with its result, and adds an audit entry. Resolves to undefined if there is no record. */
  readResult(address: Address, options: ReadResultOptions): Promise<ListedRecord | undefined>;
  /**
   * The namespaces of the store, with counts of their unfinished records. `recount` counts again even if the last
   * counts are recent.
   */
  namespaces(options?: CallOptions & { readonly recount?: boolean }): Promise<readonly NamespaceSummary[]>;
  /** The operator actions of a namespace, the newest first. */
  audit(options?: AuditOptions): AsyncGenerator<AuditEntry, void>;
  /** Sets or amends the outcome of a record, after an operator has checked whether its effect happened. */
  resolve(
    address: Address,
    options: ResolveOptions,
  ): Promise<{ readonly kind: KindOf<RpcResponse<"AdminService/Resolve">["outcome"]> }>;
  /** Removes a record, so that the effect may run again. */
  forget(address: Address, options?: ForgetOptions): Promise<ForgetOutcome>;
  serverInfo(options?: CallOptions): Promise<ServerInfo>;
  stats(options?: CallOptions): Promise<ServerStats>;
}

export function adminOver(call: CallRpc): Admin {
  return { ...listsOver(call), ...actionsOver(call) };
}

type Lists = Pick<Admin, "list" | "groups" | "find" | "namespaces" | "audit">;

function listsOver(call: CallRpc): Lists {
  return {
    async *list(options = {}) {
      const { limits, fields } = splitOptions(options);
      const states: RpcRequest<"AdminService/ListRecords">["states"] = options.states?.map((state) => nameOf(state));
      let pageToken = "";
      do {
        const page = await call("AdminService/ListRecords", { ...fields, states, pageToken }, limits);
        yield* page.records.map(listedRecord);
        pageToken = page.nextPageToken;
      } while (pageToken !== "");
    },
    async groups(options = {}) {
      const { limits, fields } = splitOptions(options);
      const states: RpcRequest<"AdminService/GroupRecords">["states"] = options.states?.map((state) => nameOf(state));
      const page = (pageToken: string) => call("AdminService/GroupRecords", { ...fields, states, pageToken }, limits);
      return (await readGroups(page)).map((group) => toPlain("RecordGroup", group));
    },
    async find(key, options = {}) {
      const { limits, fields } = splitOptions(options);
      const response = await call("AdminService/FindRecords", { ...fields, key }, limits);
      return { ...response, records: response.records.map(listedRecord) };
    },
    async namespaces(options = {}) {
      const { limits, fields } = splitOptions(options);
      return toPlain("ListNamespacesResponse", await call("AdminService/ListNamespaces", fields, limits)).namespaces;
    },
    async *audit(options = {}) {
      const { limits, fields } = splitOptions(options);
      let pageToken = "";
      do {
        const page = await call("AdminService/ListAudit", { ...fields, pageToken }, limits);
        yield* page.entries.map((entry) => toPlain("AuditEntry", entry));
        pageToken = page.nextPageToken;
      } while (pageToken !== "");
    },
  };
}

function actionsOver(call: CallRpc): Omit<Admin, keyof Lists> {
  return {
    async readResult(address, options) {
      const { limits, fields } = splitOptions(options);
      const { record } = await call("AdminService/ReadResult", { ...fields, address }, limits);
      return record && listedRecord(record);
    },
    async resolve(address, { token, result, ...options }) {
      const { limits, fields } = splitOptions(options);
      const resolution: RpcRequest<"AdminService/Resolve">["resolution"] = nameOf(options.resolution);
      const message = { ...fields, address, resolution, fencingToken: token, result: result && resultMessage(result) };
      return { kind: kindOf((await call("AdminService/Resolve", message, limits)).outcome) };
    },
    async forget(address, { token, ...options } = {}) {
      const { limits, fields } = splitOptions(options);
      const message = { ...fields, address, fencingToken: token };
      const { outcome, record } = await call("AdminService/Forget", message, limits);
      return { kind: kindOf(outcome), record: record && listedRecord(record) };
    },
    async serverInfo(options) {
      return toPlain("GetServerInfoResponse", await call("AdminService/GetServerInfo", {}, options));
    },
    async stats(options) {
      return toPlain("GetStatsResponse", await call("AdminService/GetStats", {}, options));
    },
  };
}

function resultMessage(given: ResultInput) {
  const { metadata, bodySha256, ...parts } = partsOf(given);
  return { ...parts, metadata: Object.fromEntries(metadata), bodySha256: bodySha256.toString("hex") };
}
