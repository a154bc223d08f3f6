/** Finds the amount that a request is about, digit by digit: a sum of rounded numbers would not be believed. */
import type { IncomingMessage } from "node:http";
import type { HttpField, HttpRoute } from "../../config/http-routes.ts";
import { formatDecimal, parseDecimal } from "../../domain/observation/decimal.ts";
import { valuesOf } from "../http/headers.ts";

const CURRENCY = /^[a-z]{3,8}$/i;

/** JSON.parse hands on how a value was written, which TypeScript does not know yet. */
type Reviver = (name: string, value: unknown, context: { readonly source?: string }) => unknown;
const keepDigits: Reviver = (_, value, { source }) => (typeof value === "number" ? (source ?? value) : value);

interface Money {
  readonly amount?: string;
  readonly currency?: string;
}

/** What a route's `amount` and `currency` find in a request; nothing where the request has none. */
export function moneyIn(
  { rawHeaders }: IncomingMessage,
  body: Buffer | undefined,
  { amount, currency }: Pick<HttpRoute, "amount" | "currency">,
): Money {
  if (amount === undefined) return {};
  const json = parseKeepingDigits(body);
  const find = ({ kind, names }: HttpField) =>
    kind === "json" ? memberAt(json, names) : valuesOf(rawHeaders, names[0] ?? "")[0]?.trim();
  const decimal = parseDecimal(find(amount) ?? "");
  if (decimal === undefined) return {};
  const code = typeof currency === "object" ? find(currency) : currency;
  return {
    amount: formatDecimal(decimal),
    ...(code !== undefined && CURRENCY.test(code) && { currency: code.toUpperCase() }),
  };
}

function parseKeepingDigits(body: Buffer | undefined): unknown {
  if (body === undefined || body.length === 0) return undefined;
  try {
    return JSON.parse(body.toString(), keepDigits as (name: string, value: unknown) => unknown);
  } catch {
    return undefined;
  }
}

/** The text or the number that the names lead to. */
function memberAt(json: unknown, names: readonly string[]): string | undefined {
  let value = json;
  for (const name of names) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, name)) return undefined;
    value = (value as Readonly<Record<string, unknown>>)[name];
  }
  return typeof value === "string" ? value.trim() : undefined;
}
