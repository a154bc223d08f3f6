/** Resends a captured request with other spellings of its request line, which a framework may route to one handler. */
import { once } from "node:events";
import { type IncomingHttpHeaders, request } from "node:http";

interface Captured {
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** Each request has its own `Authorization`, and so its own default scope. Returns the statuses by request line. */
export async function resendAll(address: string, path: string, { headers, body }: Captured) {
  const [first = "", rest] = [path[1], path.slice(2)];
  const capital = `/${first.toUpperCase()}${rest}`;
  const targets = [
    ...["", "/", "//", "?", "?a=1", "#a", ";a", ".json", "\\", "\\#a"].map((end) => path + end),
    ...["/", "/.", "/a/..", "http://shop", "HTTP://shop", "ftp://shop"].map((start) => start + path),
    ...[capital, `${capital}/`, `http://shop${capital}`, `/%${first.charCodeAt(0).toString(16)}${rest}`],
  ];
  const lines = [...targets.map((target) => ["POST", target]), ...["PUT", "PATCH", "GET"].map((verb) => [verb, path])];
  const statuses: Record<string, number> = {};
  for (const [n, [method, target]] of lines.entries()) {
    const own = { ...headers, "content-length": body.length, authorization: `Bearer ${n}` };
    const sent = request(`http://${address}`, { method, path: target, headers: own, agent: false }).end(body);
    const [response] = await once(sent, "response");
    await response.toArray();
    statuses[`${method} ${target}`] = response.statusCode;
  }
  return statuses;
}
