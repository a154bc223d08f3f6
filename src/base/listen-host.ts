import { isIPv4 } from "node:net";

/** True if other hosts may reach a listener with this address. An empty address is no listener. */
export function isExposed(listen: string): boolean {
  if (listen === "" || listen.startsWith("unix:")) return false;
  const host = listen.slice(0, listen.lastIndexOf(":")).toLowerCase();
  return !(host === "localhost" || host === "[::1]" || (isIPv4(host) && host.startsWith("127.")));
}
