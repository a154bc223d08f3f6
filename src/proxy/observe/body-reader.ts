/** Decodes the body of an observed request, in which the key and the amount may be. */
import type { IncomingMessage } from "node:http";
import type { HttpField, HttpRoute } from "../../config/http-routes.ts";
import type { Logger } from "../../telemetry/logger.ts";
import { throttledWarnings } from "../../telemetry/throttled-warnings.ts";
import { bodyText, isUrlencoded, parseJsonBody } from "../http/content.ts";

/** `body` is undefined if it was not kept. Returns an empty string if the body is not needed or too large. */
type BodyReader = (request: IncomingMessage, route: HttpRoute, body: Buffer | undefined) => string;

/** @param maxBytes limit after decompression */
export function bodyReader(maxBytes: number, logger: Logger): BodyReader {
  const warn = throttledWarnings(logger);
  return ({ headers }, route, body) => {
    const kinds = bodyKindsOf(route);
    if (kinds.length === 0 || body?.length === 0) return "";
    const decoded = body && bodyText(headers, body, maxBytes);
    const text = typeof decoded === "string" ? decoded : "";
    const canRead = (kind: string) => (kind === "form" ? isUrlencoded(headers) : parseJsonBody(text) !== undefined);
    if (text === "" || !kinds.some(canRead)) {
      const reason = text === "" ? "it is too large" : "its format does not match the route's json: or form: fields";
      warn(route.path, { route: route.path }, `cannot read the key or amount from an observed body: ${reason}`);
    }
    return text;
  };
}

/** The formats in which a route reads the body. */
export function bodyKindsOf({ key, amount, currency }: HttpRoute): HttpField["kind"][] {
  return [key, amount, currency].flatMap((one) => (typeof one === "object" && one.kind !== "header" ? [one.kind] : []));
}
