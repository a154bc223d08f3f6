/**
 * Recognizes the cells of an export that cannot contradict a success. Every list here is an allowlist: what it does not
 * know leaves a record undecided.
 */
import { foldedName } from "../csv/read.ts";

/** A `status` says how an operation ended, and a `type` what kind of operation it was, such as a sale or a void. */
export type Role = "status" | "type";

/** A language needs both words here, or a condition on its type would be trusted without one on its status. */
const ROLE_NAMES: Readonly<Record<Role, readonly string[]>> = {
  status: [
    "status",
    "state",
    "outcome",
    "result",
    "transactionstatus",
    "paymentstatus",
    "chargestatus",
    "état",
    "statut",
    "estado",
    "stato",
    "stav",
    "tila",
    "статус",
    "ステータス",
    "状态",
    "狀態",
  ],
  type: ["type", "recordtype", "transactiontype", "typ", "tipo", "tyyppi", "тип", "タイプ", "类型", "類型"],
};

/** These are also the names of a part of an address. */
const REGION = /^(state|[é\ufffd]tat|estado|stato)$/;

const SUCCESS = /^(succeeded|success|successful|paid|captured|settled|completed?|ok)$/;
const PAYMENT = /^(charge|sale|capture|purchase|((express checkout|website|general|mobile|subscription) )?payment)$/;
/** These only get a column shown. They do not let a row count as happened. */
const TRANSLATED_PAYMENT = /^(zahlung|paiement|pago|pagamento|betaling|płatność|платеж|thanh toán|支払い|支付|付款)$/;
/** Under such a name even a number is a status. */
const STATUS_NAME = /status|state|outcome|result|code|type/i;
const NUMBER_NAME = /(^| )(id|key|ref|reference|number|no|charge|order|amount|total|gross|net|fee|price|cents)( |$)/;
const AMOUNT_NAME = /(^| )(amount|total|gross|net|fees?|tax|price|cents|balance)( |$)/;
const REFERENCE_NAME = /(^| )(id|key|ref|reference|number|no)( |$)/;
const AMOUNT = /^[-+(]?\p{Sc}?\s?\d[\d.,'’\s]*([.,]\d\d|\d{4})\)?\s?\p{Sc}?$|^\p{Sc}\s?\d[\d.,]*$/u;
const DATE =
  /^(?=.*\d)(\d{1,4}[-/. ](\d{1,2}|\p{L}{3})[-/. ]\d{2,4}|\p{L}{3} \d\d?, \d{4})?[ t,]*[\d:.+ -]*([ap]m)?\s?(z|utc)?$/u;
/** Such as `ch_1`, or a long mix of digits and letters, which no word is. */
const ID = /^[a-z]{2}_[a-z\d]*\d[a-z\d]*$|^([a-z]{2,4}_)?(?=(\D*\d){2})(?!.*[a-z]{3}_)[a-z\d-]{12,}$/;
const CURRENCIES = new Set(Intl.supportedValuesOf("currency").map((code) => code.toLowerCase()));

/** A byte that is not UTF-8 stands for any letter, so that `État` is noticed in a file with another encoding. */
export function roleOf(column: string): Role | undefined {
  const name = foldedName(column);
  const isName = (known: string) =>
    known.length === name.length && [...known].every((letter, at) => letter === name[at] || name[at] === "\ufffd");
  return (["status", "type"] as const).find((role) => ROLE_NAMES[role].some(isName));
}

/** True for a name that means a status even if the file has another status column. */
export function isAlwaysStatus(column: string): boolean {
  return roleOf(column) === "status" && !REGION.test(foldedName(column));
}

/** True for a plain word for success, or for a payment. @param value in lower case */
export function isPlainSuccess(column: string, value: string): boolean {
  if (roleOf(column) === "type") return PAYMENT.test(value);
  return SUCCESS.test(value) || (SUCCESS.test(foldedName(column)) && /^(true|yes|1)$/.test(value));
}

/** True for an id, amount, currency, date or e-mail address. @param value in lower case */
export function isNoStatus(column: string, value: string): boolean {
  if (roleOf(column) !== undefined || value.length > 200) return false;
  if (CURRENCIES.has(value) || /^\S+@\S+$/.test(value) || (/\d[-/.:, ]+\w/.test(value) && DATE.test(value)))
    return true;
  if (STATUS_NAME.test(column)) return false;
  return AMOUNT.test(value) || isId(value) || (NUMBER_NAME.test(wordsOf(column)) && /^\S*\d\S*$/.test(value));
}

/** @param value in lower case */
export function isId(value: string): boolean {
  return ID.test(value);
}

export function isAmountName(column: string): boolean {
  return AMOUNT_NAME.test(wordsOf(column)) && !REFERENCE_NAME.test(wordsOf(column));
}

function wordsOf(column: string): string {
  return column.replace(/(?<=[a-z])(?=[A-Z])|[^a-zA-Z]+/g, " ").toLowerCase();
}

/**
 * True for a column such as `Type`, and for one such as `Event Type` that has payments, even if it has nothing else.
 * @param values its distinct values, in lower case
 */
export function isTypeColumn(column: string, values: readonly string[]): boolean {
  if (roleOf(column) === "type") return values.some((value) => value !== "");
  const words = wordsOf(column).split(" ");
  return words.some((word) => roleOf(word) === "type") && values.some(isPayment);
}

function isPayment(value: string): boolean {
  return PAYMENT.test(value) || TRANSLATED_PAYMENT.test(value);
}

/**
 * Recognizes a column by a plain word in some rows and another value in others, whatever its name.
 * @param values its distinct values, in lower case
 */
export function roleOfValues(values: readonly string[]): Role | undefined {
  const isMixed = (isPlain: (value: string) => boolean) =>
    values.some(isPlain) && values.some((value) => value !== "" && !isPlain(value));
  if (isMixed(isPayment)) return "type";
  return isMixed((value) => SUCCESS.test(value)) ? "status" : undefined;
}
