/** Finds the amount that a request is about, digit by digit: a sum of rounded numbers would not be believed. */
import type { IncomingMessage } from "node:http";
import { valueAtPointer } from "../../base/json-pointer.ts";
import type { HttpField, HttpRoute } from "../../config/http-routes.ts";
import { formatDecimal, parseDecimal } from "../../domain/observation/decimal.ts";
import { formValues, parseJsonKeepingDigits } from "../http/content.ts";
import { valuesOf } from "../http/headers.ts";

const CURRENCY = /^[a-z]{3,8}$/i;

interface Money {
  readonly amount?: string;
  readonly currency?: string;
}

/** What a route's `amount` and `currency` find in a request; nothing where the request has none. */
export function moneyIn(
  { rawHeaders }: IncomingMessage,
  body: string,
  { amount, currency }: Pick<HttpRoute, "amount" | "currency">,
): Money {
  if (amount === undefined) return {};
  let json: unknown;
  const find = ({ kind, names }: HttpField) => {
    const [name = ""] = names;
    if (kind !== "json") return (kind === "form" ? formValues(body, name) : valuesOf(rawHeaders, name))[0]?.trim();
    json ??= parseJsonKeepingDigits(body);
    const value = valueAtPointer(json, names);
    return typeof value === "string" ? value.trim() : undefined;
  };
  const decimal = parseDecimal(find(amount) ?? "");
  if (decimal === undefined) return {};
  const code = typeof currency === "object" ? find(currency) : currency;
  return {
    amount: formatDecimal(decimal),
    ...(code !== undefined && CURRENCY.test(code) && { currency: code.toUpperCase() }),
  };
}
