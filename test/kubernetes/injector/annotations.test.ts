import { describe, expect, it } from "vitest";
import { readAnnotations } from "../../../src/injector/annotations.ts";

const read = (name: string, text: string) => readAnnotations({ [`onceward.dev/${name}`]: text });

describe("an annotation as people type it", () => {
  it.each([
    ["transport", "UDS", "uds"],
    ["native-sidecar", "False", false],
    ["native-sidecar", '"true"', true],
    ["position", " last", "last"],
    ["log-level", "DEBUG", "debug"],
    ["store", "redis://h1:6379\n", "redis://h1:6379"],
    ["store", "embedded", "embedded"],
    ["store-secret", "redis/url ", { name: "redis", key: "url" }],
    ["data-volume", " claim", "claim"],
    ["cpu-limit", "250 m", "250m"],
    ["memory-limit", "128 Mi", "128Mi"],
    ["memory-limit", "1.5Gi", "1.5Gi"],
    ["memory-limit", "128M", "128M"],
    ["guarded-port", " http", "http"],
    ["guarded-port", "8080", 8080],
    ["http-scope", "header:x-user-id", "header:x-user-id"],
    ["http-retry-on", "401, 429", "401, 429"],
    ["http-retry-on", "none", "none"],
  ])("is taken where it means one thing only: %s=%j", (name, text, value) => {
    expect(read(name, text)).toEqual({ options: { [name]: value }, warnings: [], errors: [] });
  });

  it.each([
    ["transport", "unix", "must be tcp or uds: write uds, not unix"],
    ["native-sidecar", "no", "must be true or false: write false, not no"],
    ["log-level", "warning", "must be debug, info, warn, error or silent: write warn, not warning"],
    ["store", "redis:6379", "must include the store type: write redis://redis:6379"],
    ["store", "", "must be a store, such as redis://host:6379, or embedded"],
    ["cpu-limit", "250M", "250M: write 250m"],
    ["cpu-limit", "0,5", "0,5: write 0.5"],
    ["memory-limit", "128MB", "128MB: write 128Mi"],
    ["memory-limit", "128mi", "128mi: write 128Mi"],
    ["memory-limit", "128m", "128m: write 128Mi"],
    ["memory-limit", "much", "must be a quantity, such as 250m or 128Mi"],
    ["heap-mib", "160Mi", "must be a number of MiB from 32 to 65536, such as 160"],
    ["guarded-port", "70000", "must be the name or number of an application port, such as http"],
    ["http-scope", "x-user-id", "must be like header:authorization, cookie:session, jwt:sub or shared"],
    ["http-retry-on", "200", "must be statuses from 400 to 599, such as 401,429, or none"],
    ["http-retry-on", "", "must be statuses from 400 to 599, such as 401,429, or none"],
  ])("is otherwise answered with what to write: %s=%j", (name, text, told) => {
    expect(read(name, text).errors).toEqual([`onceward.dev/${name}: ${told}`]);
  });

  it.each([
    ["stoer", "errors", "did you mean onceward.dev/store?"],
    ["guard", "errors", "remove it"],
    ["enableTLS", "errors", "remove it"],
    ["log_level", "warnings", "did you mean onceward.dev/log-level?"],
    ["deploymnet", "warnings", "did you mean onceward.dev/deployment?"],
    ["team", "warnings", "remove it"],
    ["keyId", "errors", "remove it"],
    ["depends-on", "warnings", "remove it"],
    ["build-id", "warnings", "remove it"],
    ["routing-key", "warnings", "remove it"],
  ])("with an unknown name is an error only if it may ask for protection: %s", (name, list, fix) => {
    const message = `onceward.dev/${name} is not a known annotation: ${fix}`;
    expect(read(name, "x")).toEqual({ options: {}, errors: [], warnings: [], [list]: [message] });
  });
});
