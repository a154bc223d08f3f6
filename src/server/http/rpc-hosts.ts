/**
 * Whom the listener of RPCs answers. A page in a browser on the same machine could call it too, by its address or by a
 * name that leads there, and gives itself away by the headers `Host` and `Origin`.
 */
import type { IncomingMessage } from "node:http";
import { isIPv4 } from "node:net";
import { variableName } from "../../config/variables.ts";
import { hostAndPort, socketPath } from "../listen-address.ts";
import { type RpcAnswer, rejectedCall } from "./rpc-response.ts";

const FORBIDDEN = { status: 403, code: "permission_denied" } as const;

/** Names by which the listener may be called besides its own addresses. */
export function knownHosts(listen: string, further: readonly string[]): ReadonlySet<string> {
  const own = socketPath(listen) === undefined ? [hostAndPort(listen).host] : [];
  return new Set([...own, "localhost", ...further].map((name) => name.toLowerCase()));
}

/** Undefined = the request may come in. */
export function refuseStranger(request: IncomingMessage, known: ReadonlySet<string>): RpcAnswer | undefined {
  const isOurs = (name: string | undefined) =>
    name !== undefined && (known.has(name) || isLoopback(name) || name === addressOf(request));
  const { host, origin } = request.headers;
  const asked = hostIn(`http://${host}`);
  if (!isOurs(asked)) return rejectedCall(FORBIDDEN, `Host ${mend(asked)}, or call 127.0.0.1`);
  if (origin === undefined) return undefined;
  const page = hostIn(origin);
  return isOurs(page) ? undefined : rejectedCall(FORBIDDEN, `Origin ${mend(page)}`);
}

function mend(name: string | undefined): string {
  if (name === undefined || name === "") return "is not an allowed host";
  return `${name} is not allowed: add it to ${variableName("web_hosts")}`;
}

/** The host of a URL without port and brackets; undefined = it is no URL. */
function hostIn(url: string): string | undefined {
  return URL.parse(url)?.hostname.replace(/^\[|\]$/g, "");
}

function isLoopback(name: string): boolean {
  return name === "::1" || (isIPv4(name) && name.startsWith("127."));
}

/** The address of this machine that the connection leads to. */
function addressOf({ socket }: IncomingMessage): string | undefined {
  return socket.localAddress?.replace(/^::ffff:/, "");
}
