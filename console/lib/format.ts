const NUMBER = new Intl.NumberFormat("en-US");
const COMPACT = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });
const LOCAL_TIME = new Intl.DateTimeFormat(undefined, {
  ...{ year: "numeric", month: "short", day: "numeric" },
  ...{ hour: "numeric", minute: "2-digit", second: "2-digit", timeZoneName: "shortOffset" },
});
/** The browser's time zone, such as `Europe/Berlin`. */
export const TIME_ZONE = LOCAL_TIME.resolvedOptions().timeZone;
const TIME_UNITS = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
  ["s", 1000],
] as const;

/** Exact for 64-bit numbers, which arrive as text. */
export function formatCount(count: number | string): string {
  return NUMBER.format(typeof count === "string" ? BigInt(count) : count);
}

/** Rounded, such as `12.3K`. */
export function formatCompact(value: number): string {
  return COMPACT.format(value);
}

export function counted(count: number | string, one: string, many = `${one}s`): string {
  return `${formatCount(count)} ${Number(count) === 1 ? one : many}`;
}

/** The two largest units, such as `3 h 20 min`. */
export function formatDuration(duration: number | string): string {
  const ms = Math.max(0, Number(duration));
  const index = TIME_UNITS.findIndex(([, size]) => ms >= size);
  const [unit, next] = [TIME_UNITS[index], TIME_UNITS[index + 1]];
  if (unit === undefined) return `${Number(ms.toPrecision(3))} ms`;
  const [whole, rest] = [Math.floor(ms / unit[1]), next ? Math.floor((ms % unit[1]) / next[1]) : 0];
  return `${whole} ${unit[0]}${next && rest > 0 && whole < 10 ? ` ${rest} ${next[0]}` : ""}`;
}

export function formatBytes(size: number | string): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, Number(size))) / 10));
  return `${Number((Number(size) / 1024 ** power).toFixed(1))} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

export function formatPercent(share: number): string {
  return `${Number((share * 100).toFixed(1))}%`;
}

/** With the offset that applied then, such as `UTC+2`. Abbreviations such as `CST` are ambiguous. */
export function formatLocalTime(at: string | number): string {
  return LOCAL_TIME.format(new Date(at)).replace(/GMT(\+0(?![\d:]))?/, "UTC");
}

/** For a text that starts with an ordinary word. */
export function sentence(text: string): string {
  return withStop(text.charAt(0).toUpperCase() + text.slice(1));
}

/** Any other first word may be the name of a file, a caller or a field, whose letter case matters. */
const ORDINARY_START =
  /^(?![^:]*\.\w+: )(an?|the|this|there|its?|no|not|nothing|every|each|only|too|row|shard|cannot) /;

/** Turns a lower-case message of the server or the comparison, such as `to: must be a number`, into a sentence. */
export function message(text: string): string {
  return ORDINARY_START.test(text) ? sentence(text) : withStop(text.replace(/^([\w.]+): (?=is |must )/, "$1 "));
}

function withStop(text: string): string {
  return /[.?]$/.test(text) ? text : `${text}.`;
}
