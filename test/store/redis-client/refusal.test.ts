import { describe, expect, it } from "vitest";
import { refusalOf, whyDown } from "../../../src/store/redis-client/refusal.ts";
import { parseRedisUrl } from "../../../src/store/redis-client/url.ts";

const WHERE = { endpoint: parseRedisUrl("rediss://me:hunter2@redis.example:7000/3"), setting: "ONCEWARD_STORE" };

const failure = (code: string) => Object.assign(new Error(`it failed: ${code}`), { code });

describe("an error reply from Redis", () => {
  it.each([
    ["OOM command not allowed when used memory > 'maxmemory'.", "OOM"],
    ["ERR Error running script (call to f_1): @user_script:1: -OOM command not allowed when used memory", "OOM"],
    ["-NOREPLICAS Not enough good replicas to write.", "NOREPLICAS"],
    ["MOVED 3999 127.0.0.1:6381", "MOVED"],
    ["something without a word", "ERR"],
  ])("%j is classified by its code", (said, code) => {
    expect(refusalOf(said, WHERE)).toMatchObject({ code, message: expect.stringContaining(code) });
  });

  it("is reported without the command's keys, payload or password", () => {
    for (const said of [
      "ERR unknown command `AUTH`, with args beginning with: `me` `hunter2` ",
      "ERR unknown command 'evalsha', with args beginning with: 'order-1' 'hunter2'",
      "STRANGE key order-1 with hunter2",
      "no word for order-1 and hunter2",
    ]) {
      expect(refusalOf(said, WHERE).message).not.toMatch(/order-1|hunter2/);
    }
  });
});

describe("a connection error", () => {
  it.each([
    ["SELF_SIGNED_CERT_IN_CHAIN", /certificate is not trusted \(.+\): set ONCEWARD_REDIS_CA to its CA/],
    ["UNABLE_TO_VERIFY_LEAF_SIGNATURE", /certificate is not trusted/],
    ["ERR_TLS_CERT_ALTNAME_INVALID", /another host name/],
    ["ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED", /requires a client certificate/],
    ["ERR_SSL_WRONG_VERSION_NUMBER", /does not speak TLS .+ redis:\/\/ instead of rediss:\/\//],
    ["EHOSTUNREACH", /redis\.example:7000 cannot be reached \(EHOSTUNREACH\)/],
    ["CERT_NOT_YET_VALID", /TLS with redis\.example:7000 failed \(CERT_NOT_YET_VALID\): check its certificate/],
    ["ENOBODYKNOWS", /TLS with redis\.example:7000 failed \(ENOBODYKNOWS\)/],
  ])("%s is reported with a fix", (code, message) => {
    expect(whyDown(failure(code), WHERE)).toMatchObject({ code, message: expect.stringMatching(message) });
    expect(whyDown(failure(code), WHERE).message).not.toContain("hunter2");
  });

  it.each(["ENOTFOUND", "EAI_AGAIN", "EAI_WHATEVER"])("%s from the resolver is reported with the host name", (code) => {
    const fault = Object.assign(failure(code), { syscall: "getaddrinfo" });
    const message = `the name redis.example cannot be resolved (${code}): fix it in ONCEWARD_STORE`;
    expect(whyDown(fault, WHERE)).toMatchObject({ code, message });
  });

  it("of any other kind is reported with its code", () => {
    const endpoint = parseRedisUrl("redis://redis.example");
    expect(whyDown(failure("ENOBODYKNOWS"), { ...WHERE, endpoint }).message).toContain(
      "cannot be reached (ENOBODYKNOWS)",
    );
  });
});
