/** Reduces a record's error or cause to a pattern, so that thousands of records become a few groups. */
import { hash } from "node:crypto";
import type { EpochMs } from "../../base/units.ts";
import { EFFECT_FAILED } from "../cause.ts";
import { isHeld, type UnfinishedRecord } from "../record.ts";
import { latestCause, latestError } from "./latest-attempt.ts";

/** Characters of an error that are read. Stack traces differ further down without having another cause. */
const READ_MAX = 1000;
const PATTERN_LENGTH_MAX = 200;
const GROUP_ID_LENGTH = 12;
/** Characters before a number that are searched for its label. */
const CONTEXT_LENGTH = 24;

const UUID = /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/gi;
const EMAIL = /(?<![\w.+-])[\w.+-]+@[\w-]+(?:\.[\w-]+)+/g;
const WORD = /[A-Za-z\d]+/g;
/** Dates, addresses and decimals are several numbers in a row. */
const RUN = /\*(?:[-.,:/_]\*)+/g;

/** The HTTP statuses in use, with those of nginx and Cloudflare. */
const STATUSES = "[23]0[0-8]|4(?:0[0-9]|1[0-8]|2[1-9]|31|44|51|9[4-9])|5(?:[02][0-9]|1[01]|30|9[89])";
/** Such a number, unless it is part of a longer number or word. */
const STATUS = new RegExp(String.raw`(?<!\d[-.,:/_]?)(?:${STATUSES})(?![A-Za-z\d]|[-.,:/_]\d)`, "g");
/** Text that marks the number after it as a status, and a reason phrase such as `Bad Gateway` that follows one. */
const STATUS_LABEL = /(?:^|status|code|error|http(?:\/[\d.]+)?|returned|answered|respon(?:se|ded))[\s"':=_([-]*$/i;
const REASON_PHRASE = /^ (?:OK\b|[A-Z][a-z])/;
/** Text that marks a number as an id, an amount or a duration. */
const OTHER_LABEL =
  /(?:[\w#/.:=-]|(?:\b(?:after|of|for|in|line|order|amount|attempt|timeout)|(?:\b|_)id|\p{Sc})[\s"':=]*)$/iu;
const UNIT = /^\s?(?:[%\p{Sc}]|(?:[mµn]?s|(?:milli)?sec(?:ond)?s?|min(?:ute)?s?|[kmg]i?b|bytes|cents|rows|items)\b)/iu;
const CURRENCIES = new Set(Intl.supportedValuesOf("currency"));

export const GROUP_ID = /^[\da-f]{12}$/;

/** The first line of an error, with `*` in place of each id and each number that is not an HTTP status. */
export function errorPattern(error: string): string {
  const [line = ""] = error
    .trimStart()
    .slice(0, READ_MAX)
    .split(/[\r\n]/, 1);
  const text = line.replace(UUID, "*").replace(EMAIL, "*");
  const statusEnds = findStatusEnds(text);
  const folded = text
    .replace(WORD, (word, at: number) => {
      const isStatus = statusEnds.includes(at + word.length) && /^(?:http|status)?\d+$/i.test(word);
      return !isStatus && isId(word, text[at - 1]) ? "*" : word;
    })
    .replace(RUN, "*");
  return folded.slice(0, PATTERN_LENGTH_MAX).trimEnd().toWellFormed();
}

/**
 * Where the HTTP statuses in a text end. If none is marked as one, the last number that could be an error status
 * counts, in any language: splitting a cause into a few groups does less harm than one bulk retry for two causes.
 */
function findStatusEnds(text: string): number[] {
  const marked: number[] = [];
  let unmarked: number[] = [];
  for (const { 0: status, index } of text.matchAll(STATUS)) {
    const end = index + status.length;
    const before = text.slice(Math.max(0, index - CONTEXT_LENGTH), index);
    const after = text.slice(end);
    const neighbors = [/\b([A-Z]{3}) $/.exec(before), /^ ([A-Z]{3})\b/.exec(after)];
    if (UNIT.test(after) || neighbors.some((word) => CURRENCIES.has(word?.[1] ?? ""))) continue;
    if (STATUS_LABEL.test(before)) marked.push(end);
    else if (OTHER_LABEL.test(before)) continue;
    else if (REASON_PHRASE.test(after)) marked.push(end);
    else if (Number(status) >= 400) unmarked = [end];
  }
  return marked.length > 0 ? marked : unmarked;
}

/** Random ids do not always contain a digit: `deadbeef`, or `cus_NffrFeUfNVxHib`. */
function isId(word: string, before: string | undefined): boolean {
  if (/\d|^[a-f]{8,}$/.test(word)) return true;
  return before === "_" && word.length >= 12 && /[a-z]/.test(word) && /.[A-Z]/.test(word);
}

/** Like {@link errorPattern}, for a cause such as `POST /orders/17/pay: status 500`. An id's whole segment is `*`. */
export function causePattern(cause: string): string {
  // A digit in a type, as in S3ServiceException, is not an id.
  if (cause.startsWith(EFFECT_FAILED) && /^\S+$/.test(cause.slice(EFFECT_FAILED.length))) return cause;
  const [, method, path, failure] = /^(\S+) (.*?): (.*)$/.exec(cause) ?? [];
  if (path === undefined || failure === undefined) return errorPattern(cause);
  const route = path.replace(/[^/]+/g, (segment) => (isIdSegment(segment) ? "*" : segment));
  return `${method} ${route}: ${errorPattern(failure)}`;
}

/** A random id without a digit has far more capitals than a name in camel case. */
function isIdSegment(segment: string): boolean {
  if (/^v\d{1,2}$/.test(segment)) return false;
  const capitals = segment.replace(/[^A-Z]/g, "").length;
  return /[\d%@]|(?:^|[_-])[a-f]{8,}$/.test(segment) || (capitals >= 3 && capitals * 5 >= segment.length);
}

/** The records that an operator can decide together. */
export interface GroupKey {
  readonly operation: string;
  /** The pattern of the latest attempt's cause or error. */
  readonly pattern: string;
  readonly held: boolean;
  /** An earlier attempt's outcome is unknown, so the pattern does not show whether the effects happened. */
  readonly maybeExecuted: boolean;
}

export function groupOf(record: UnfinishedRecord, now: EpochMs): GroupKey {
  const cause = latestCause(record, now);
  const pattern = cause === "" ? errorPattern(latestError(record, now)) : causePattern(cause);
  // An unknown record without a cause already shows that its effect may have happened.
  const maybeExecuted = record.maybeExecuted && (record.state !== "in_progress" || pattern !== "");
  return { operation: record.address.operation, pattern, held: isHeld(record, now), maybeExecuted };
}

export function groupId({ operation, pattern, held, maybeExecuted }: GroupKey): string {
  const marks = [...(held ? ["held"] : []), ...(maybeExecuted ? ["maybe_executed"] : [])];
  return hash("sha256", JSON.stringify([operation, pattern, ...marks])).slice(0, GROUP_ID_LENGTH);
}
