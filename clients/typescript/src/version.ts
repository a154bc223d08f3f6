/**
 * A client needs a sidecar of at least its own major and minor version. An older sidecar ignores the request fields
 * that it does not know, such as a limit on retries or a filter, and reports no error.
 *
 * Every Begin response has the sidecar's version. An operator's call is checked before it is sent, with one
 * GetServerInfo per client. No other call is checked, so a running attempt can always be renewed and completed.
 */
import { OncewardError } from "./errors.ts";
import type { CallRpc, Rpc, RpcOptions, RpcRequest } from "./rpc.ts";

const CLIENT_VERSION = "0.12.0";
const [MAJOR = 0, MINOR = 0] = CLIENT_VERSION.split(".").map(Number);

/** Whether the version is more than `minorsBehind` releases older than this client. An empty version is older. */
export function isOlder(version: string, minorsBehind = 0): boolean {
  if (version === CLIENT_VERSION) return false;
  const [major = 0, minor = 0] = version.split(".").map((part) => Number(part) || 0);
  return major < MAJOR || (major === MAJOR && minor < MINOR - minorsBehind);
}

/**
 * The status is UNIMPLEMENTED, which no client retries, and for which no consumer dead-letters a message.
 * @param isAttemptLeft The Begin has an attempt that was not released.
 */
function sidecarTooOld(isAttemptLeft = false): OncewardError {
  const message = `client ${CLIENT_VERSION} needs a sidecar at least as new, so upgrade the sidecar first`;
  return new OncewardError("UNIMPLEMENTED", message, { reason: "SIDECAR_TOO_OLD", outcomeUnknown: isAttemptLeft });
}

/**
 * The operator's calls, with the number of releases that the sidecar may be behind. Filtered lists accept the previous
 * release, because operators read them during a rolling update.
 */
const MINORS_BEHIND: Readonly<Partial<Record<Rpc, 0 | 1>>> = {
  "AdminService/AcceptLoss": 0,
  "AdminService/ApplyRun": 0,
  "AdminService/Erase": 0,
  "AdminService/Forget": 0,
  "AdminService/Merge": 0,
  "AdminService/Resolve": 0,
  "AdminService/StartRun": 0,
  "AdminService/Upgrade": 0,
  "InboxService/Discard": 0,
  "InboxService/PauseQueue": 0,
  "InboxService/Redrive": 0,
  "InboxService/Replay": 0,
  "InboxService/ResumeQueue": 0,
  "LeaseService/ForceRelease": 0,
  "SequenceService/Reset": 0,
  "SequenceService/Skip": 0,
  "AdminService/GroupRecords": 1,
  "AdminService/ListAudit": 1,
  "AdminService/ListRecords": 1,
  "InboxService/ListDeliveries": 1,
};

/** Adds the version check to the low-level `call`. */
export function checkingVersion(call: CallRpc): CallRpc {
  let version = "";
  const checked: CallRpc = async (rpc, message, options) => {
    const minorsBehind = MINORS_BEHIND[rpc];
    // Only a sufficient version is reused, so the next call notices an upgrade of the sidecar.
    if (isOlder(version, minorsBehind)) ({ version } = await call("AdminService/GetServerInfo", {}, options));
    if (isOlder(version, minorsBehind)) throw sidecarTooOld();
    return call(rpc, message, options);
  };
  // The casts only narrow the types to those of the RPC that was compared.
  return (rpc, message, options) =>
    rpc === "IdempotencyService/Begin"
      ? (begin(call, message as BeginRequest, options) as never)
      : (rpc in MINORS_BEHIND ? checked : call)(rpc, message, options);
}

type BeginRequest = RpcRequest<"IdempotencyService/Begin">;

async function begin(call: CallRpc, request: BeginRequest, options: RpcOptions | undefined) {
  const { address, attemptId, resumeOnly } = request;
  const response = await call("IdempotencyService/Begin", request, options);
  if (resumeOnly || !isOlder(response.sidecarVersion)) return response;
  const { attempt, ownAttempt, record } = response;
  const token = BigInt((ownAttempt ? record?.fencingToken : attempt?.fencingToken) ?? 0);
  const mayBeRunning = Boolean(attemptId) && (ownAttempt || attempt?.resumed === true);
  const limits = { ...options, signal: undefined };
  return rejectAttempt(token, mayBeRunning, () =>
    call("IdempotencyService/Release", { address, fencingToken: token }, limits),
  );
}

/**
 * Releases the attempt that an older sidecar has started, and rejects.
 * @param token 0 if there is no attempt.
 * @param mayBeRunning An earlier Begin with the caller's attempt id started it, so only the caller knows whether its
 * effect has run. The attempt is then kept, and the error has `outcomeUnknown`.
 */
export async function rejectAttempt(
  token: bigint,
  mayBeRunning: boolean,
  release: () => Promise<unknown>,
): Promise<never> {
  const isLeft =
    token !== 0n &&
    (mayBeRunning ||
      (await release().then(
        () => false,
        () => true,
      )));
  throw sidecarTooOld(isLeft);
}
