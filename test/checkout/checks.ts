/** Compares the shop's tables with what the customers and the providers have seen. Each check returns violations. */
import { PRODUCTS, type Story } from "./scenarios.ts";

export interface OrderRow {
  readonly id: string;
  readonly customer: string;
  readonly sku: string;
  readonly quantity: number;
  readonly status: string;
  readonly payment_intent: string | null;
  readonly due_at: Date | null;
}

const HTTP_STATUS: Readonly<Record<string, number>> = { paid: 201, pending: 202, declined: 402, sold_out: 409 };

/** What must hold at any time. An order counts as finished once it is no longer due. */
export function checkOrder(story: Story, row: OrderRow): string[] {
  const { scenario, payments, mailsSent, responses, body } = story;
  const violations: string[] = [];
  if (payments.length > 1) violations.push(`was charged ${payments.length} times`);
  if (mailsSent > 1) violations.push(`got ${mailsSent} mails`);
  if (row.due_at !== null) return violations;

  const expected = scenario.isDeclined ? "declined" : "paid";
  const isSoldOut = scenario.isScarce && row.status === "sold_out";
  if (row.status !== expected && !isSoldOut) violations.push(`is ${row.status} instead of ${expected}`);
  for (const { code, id, status } of responses) {
    const isTrue = id === row.id && (status === row.status || status === "pending");
    if (!isTrue || code !== HTTP_STATUS[String(status)]) violations.push(`is ${row.status}, but got ${code} ${status}`);
  }
  const [payment] = payments;
  if (row.status !== "paid") {
    if (payment !== undefined) violations.push(`is ${row.status}, but was charged`);
    if (mailsSent > 0) violations.push(`is ${row.status}, but got a receipt`);
    return violations;
  }
  const cents = body.quantity * (PRODUCTS.find(({ sku }) => sku === body.sku)?.cents ?? 0);
  if (payment?.cents !== cents) violations.push(`is paid, but was charged ${payment?.cents ?? 0} of ${cents} cents`);
  const id = (scenario.resolution ?? "the id") === "the id" ? payment?.id : null;
  if (row.payment_intent !== id) violations.push(`has the payment ${row.payment_intent} instead of ${id}`);
  const needsMail = !scenario.mail?.includes(422) && !story.isMailAbandoned;
  if (needsMail && mailsSent === 0) violations.push("is paid, but got no receipt");
  return violations;
}

/** What must hold when every order has finished. */
export function checkStock(orders: readonly OrderRow[], stocks: readonly { sku: string; stock: number }[]): string[] {
  return PRODUCTS.flatMap(({ sku, stock }) => {
    const ofProduct = (status: string) => orders.filter((order) => order.sku === sku && order.status === status);
    const expected = ofProduct("paid").reduce((left, { quantity }) => left - quantity, stock as number);
    const actual = stocks.find((product) => product.sku === sku)?.stock;
    if (actual !== expected) return [`the stock of ${sku} is ${actual} instead of ${expected}`];
    const wasAvailable = ofProduct("sold_out").some(({ quantity }) => quantity <= expected);
    return wasAvailable ? [`an order of ${sku} is sold out, although ${expected} are in stock`] : [];
  });
}
