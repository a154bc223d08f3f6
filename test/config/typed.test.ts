import { describe, expect, it } from "vitest";
import { ConfigError, type Environment, loadSettings } from "../../src/config/load.ts";

/** The value of a setting that was typed like this, or the error message. */
function typedAs(name: string, text: string): unknown {
  const environment: Environment = { [`ONCEWARD_${name.toUpperCase()}`]: text };
  try {
    return Object.entries(loadSettings(environment).settings).find(([one]) => one === name)?.[1];
  } catch (error) {
    if (error instanceof ConfigError) return error.problems.join("\n");
    throw error;
  }
}

const [SECOND, MINUTE, HOUR, DAY] = [1000, 60_000, 3_600_000, 86_400_000];
const COMMA = "must not have a comma, which is ambiguous: remove it, or write a fraction as 1.5";
const DATA = { kind: "embedded", directory: "./data" };
const REDIS = { kind: "redis", shards: [{ name: "main", url: "redis://h1:6379" }] };

/** Texts with only one meaning, which are accepted. */
const TAKEN: readonly (readonly [name: string, text: string, value: unknown])[] = [
  ["lease", "30s", 30 * SECOND],
  ["lease", "30s ", 30 * SECOND],
  ["lease", "\t30s\r\n", 30 * SECOND],
  ["lease", "\ufeff30s", 30 * SECOND],
  ["lease", "\u00a030s\u200b", 30 * SECOND],
  ["lease", '"30s"', 30 * SECOND],
  ["lease", "'30s'", 30 * SECOND],
  ["lease", ' "30s" ', 30 * SECOND],
  ["lease", "“30s”", 30 * SECOND],
  ["lease", "`30s`", 30 * SECOND],
  ["lease", "30 s", 30 * SECOND],
  ["lease", "30\u00a0s", 30 * SECOND],
  ["lease", "30S", 30 * SECOND],
  ["lease", "30sec", 30 * SECOND],
  ["lease", "30 secs", 30 * SECOND],
  ["lease", "30 seconds", 30 * SECOND],
  ["lease", "３０ｓ", 30 * SECOND],
  ["lease", "0.5m", 30 * SECOND],
  ["lease", "1.5s", 1500],
  ["lease", "1500 ms", 1500],
  ["lease", "1500 milliseconds", 1500],
  ["lease", "1m30s", 90 * SECOND],
  ["lease", "1m 30s", 90 * SECOND],
  ["lease", "1 minute and 30 seconds", 90 * SECOND],
  ["lease", "5min", 5 * MINUTE],
  ["lease", "PT30S", 30 * SECOND],
  ["lease", "PT1M30S", 90 * SECOND],
  ["lease", "00:01:30", 90 * SECOND],
  ["lease", "", 30 * SECOND],
  ["lease", " ", 30 * SECOND],
  ["lease", '""', 30 * SECOND],
  ["retention", "1h30m", 90 * MINUTE],
  ["retention", "1.1h", 66 * MINUTE],
  ["retention", "2 hrs", 2 * HOUR],
  ["retention", "7 Days", 7 * DAY],
  ["retention", "1w", 7 * DAY],
  ["retention", "P7D", 7 * DAY],
  ["drain", "0", 0],
  ["result_inline", "64KiB", 65_536],
  ["result_inline", "64Ki", 65_536],
  ["result_inline", "64kib", 65_536],
  ["result_inline", "64 KIB", 65_536],
  ["result_inline", "0.5MiB", 524_288],
  ["result_inline", "100 bytes", 100],
  ["result_inline", "65536b", 65_536],
  ["waiters", "1000 ", 1000],
  ["waiters", "1_000", 1000],
  ["waiters", "1 000", 1000],
  ["waiters", "1'000", 1000],
  ["waiters", "+1000", 1000],
  ["waiters", "1e3", 1000],
  ["waiters", "1000.0", 1000],
  ["strict", "TRUE", true],
  ["strict", "True", true],
  ["strict", "true ", true],
  ["strict", '"false"', false],
  ["log_level", "INFO", "info"],
  ["log_level", "Warn", "warn"],
  ["log_format", "JSON", "json"],
  ["log_redact", "actor, reason", ["actor", "reason"]],
  ["log_redact", "actor reason", ["actor", "reason"]],
  ["log_redact", "actor;reason;", ["actor", "reason"]],
  ["log_redact", '["actor", "reason"]', ["actor", "reason"]],
  ["log_redact", '"actor","reason"', ["actor", "reason"]],
  ["socket_mode", "660", 0o660],
  ["socket_mode", "0660", 0o660],
  ["socket_mode", "0o660", 0o660],
  ["listen", " 127.0.0.1:7700 ", "127.0.0.1:7700"],
  ["listen", '"[::]:7700"', "[::]:7700"],
  ["listen", "unix:/run/onceward.sock\r", "unix:/run/onceward.sock"],
  ["store", "embedded:./data ", DATA],
  ["store", '"embedded:./data"', DATA],
  ["store", "Embedded:./data", DATA],
  ["store", "redis://h1:6379\n", REDIS],
  ["store", "REDIS://h1:6379", REDIS],
  ["in_flight", "1e+06", 1_000_000], // as Helm hands on 1000000
  ["lease_nodes", "'redis://h1'", ["redis://h1"]],
];

/** Texts that have another meaning or come from another program, and what the error suggests. */
const TOLD: readonly (readonly [name: string, text: string, told: string])[] = [
  ["lease", "30", "30 has no unit: write 30s"],
  ["lease", "5000", "5000 has no unit: write 5000ms"],
  ["lease", "500", "500 has no unit: write 500s or 500ms"],
  ["retention", "30", "30 has no unit: write 30s, 30m, 30h or 30d"],
  ["lease", "30M", "30M: write 30m"],
  ["retention", "3M", "3M is ambiguous: write 3m for minutes, or 90d for months"],
  ["tombstone_retention", "12 M", "12 M is ambiguous: write 12m for minutes, or 360d for months"],
  ["lease", "1:30", "1:30 is ambiguous: write 1m30s or 1h30m"],
  ["lease", "1.500s", "1.500s is ambiguous: write 1500ms or 25m"],
  ["lease", "30s,", "30s,: write 30s"],
  ["lease", "30s.", "30s.: write 30s"],
  ["lease", "2h", "must be 100ms to 1h, not 2h"],
  ["lease", "soon", "must be a whole number with a unit (ms, s, m, h, d), such as 30s"],
  ["lease", "-1s", "must be a whole number with a unit (ms, s, m, h, d), such as 30s"],
  ["lease", "30s30s", "must be a whole number with a unit (ms, s, m, h, d), such as 30s"],
  ["lease", "5m,10m", COMMA],
  ["lease", "0,5m", COMMA],
  ["retention", "1h, 30m", COMMA],
  ["retention", "1.5M", "1.5M is ambiguous: write 1.5m for minutes, or 45d for months"],
  ["lease", "1.5M", "1.5M: write 1.5m"],
  ["lease", "5²s", "must be a whole number with a unit (ms, s, m, h, d), such as 30s"],
  ["lease_node_timeout", "soon", "must be a whole number with a unit (ms, s, m, h, d), such as 10s"],
  ["result_inline", "64KB", "64KB: write 64KiB"],
  ["result_inline", "64k", "64k: write 64KiB"],
  ["result_inline", "1M", "1M: write 1MiB"],
  ["result_inline", "65536", "65536 has no unit: write 65536B"],
  ["result_inline", "2MiB", "must be 0B to 1MiB, not 2MiB"],
  ["waiters", "1,000", COMMA],
  ["waiters", "1.000", "1.000 is ambiguous: write 1 or 1000"],
  ["result_inline", "0,5MiB", COMMA],
  ["waiters", "1000²", "must be a whole number from 0 to 100000"],
  ["waiters", "many", "must be a whole number from 0 to 100000"],
  ["in_flight", "7", "must be 8 to 1000000, not 7"],
  ["strict", "yes", "must be true or false: write true, not yes"],
  ["strict", "1", "must be true or false: write true, not 1"],
  ["strict", "off", "must be true or false: write false, not off"],
  ["log_level", "warning", "must be debug, info, warn, error or silent: write warn, not warning"],
  ["log_level", "inof", "must be debug, info, warn, error or silent: write info, not inof"],
  ["log_level", "hunter2hunter2", "must be debug, info, warn, error or silent"],
  ["socket_mode", "432", "must be three octal digits, such as 600: write 660, not 432"],
  ["socket_mode", "rw", "must be three octal digits, such as 600"],
  ["listen", "7600", "must be host:port or unix:/path: write 127.0.0.1:7600"],
  ["listen", ":7600", "must be host:port or unix:/path: write 127.0.0.1:7600"],
  ["listen", "*:7600", "must be host:port or unix:/path: write [::]:7600"],
  ["listen", "localhost", "must be host:port or unix:/path: write localhost:7600"],
  ["listen", "::1", "must be host:port or unix:/path: write [::1]:7600"],
  ["listen", "::1:7700", "must be host:port or unix:/path: write [::1]:7700"],
  ["listen", "http://127.0.0.1:7700/", "must be host:port or unix:/path: write 127.0.0.1:7700"],
  ["listen", "/run/onceward.sock", "must be host:port or unix:/path: write unix:/run/onceward.sock"],
  ["listen", "redis://hunter2@h1:6379", "must be host:port or unix:/path"],
  ["listen", "127.0.0.1:76000", "must be host:port or unix:/path"],
  ["ops_listen", "localhost", "must be host:port or unix:/path: write localhost:7601"],
  ["web_listen", "7602", "must be host:port or unix:/path: write 127.0.0.1:7602"],
  ["web_hosts", "payments:7602", "must be comma-separated host names without a port: write payments"],
  ["web_hosts", "https://payments/", "must be comma-separated host names without a port: write payments"],
  ["web_hosts", "*.shop", "must be comma-separated host names without a port"],
  ["store", "localhost:6379", "must include the store type: write redis://localhost:6379"],
  ["store", "valkey://h1:6379", "must include the store type: write redis://h1:6379"],
  ["store", "./data", "must include the store type: write embedded:./data"],
  ["store", "/var/lib/onceward", "must include the store type: write embedded:/var/lib/onceward"],
  ["store", "file:///var/lib/onceward", "must include the store type: write embedded:/var/lib/onceward"],
  ["store", "/run/redis.sock", "must include the store type: write redis+unix:///run/redis.sock"],
  ["store", "embedded", "must include the store type: write embedded:./.onceward"],
  [
    "store",
    "redis://h1:6379,h2:6379",
    "a Redis URL must have one host; write shards as a=redis://h1,b=redis://h2, or use redis-cluster://",
  ],
];

describe("a value as people type it", () => {
  it.each(TAKEN)("is taken where it means one thing only: %s=%j", (name, text, value) => {
    expect(typedAs(name, text)).toEqual(value);
  });

  it.each(TOLD)("is otherwise answered with what to write: %s=%j", (name, text, told) => {
    expect(typedAs(name, text)).toBe(`ONCEWARD_${name.toUpperCase()}: ${told}`);
  });

  it("is shown in force without what stood round it", () => {
    expect(loadSettings({ ONCEWARD_LEASE: ' "20s"\r' }).sources.lease).toEqual({ text: "20s", source: "environment" });
  });
});
