import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:tls";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { runAt } from "../../src/base/wait.ts";
import { refusalOf } from "../support/grpc.ts";
import { openKeepAlive } from "../support/keep-alive.ts";
import { type SecuredSidecar, startSecured, WORKLOAD } from "../support/secured.ts";
import { openSession } from "../support/session.ts";
import { BOUND, type PairFiles, postJson, tlsClient } from "./wire.ts";

const GET = { address: { key: "a" } };
const DAY_MS = 86_400_000;

describe("a client certificate that expires", () => {
  let sidecar: SecuredSidecar;
  beforeAll(async () => {
    sidecar = await startSecured();
  });
  afterAll(() => sidecar.stop());

  function connectJson({ certificate, privateKey }: PairFiles, options = {}) {
    const [ca, cert, key] = [sidecar.files.ca, certificate, privateKey].map((path) => readFileSync(path));
    const port = Number(sidecar.ready.web.split(":")[1]);
    const socket = connect({ host: "127.0.0.1", port, ca, cert, key, ...options }).on("error", () => {});
    onTestFinished(() => void socket.destroy());
    return socket;
  }

  /** Opens a Session, a KeepAlive and a busy JSON connection. `ends` has the times at which they end. */
  async function openAll(resource: string, pair: PairFiles) {
    const client = tlsClient(sidecar, pair);
    onTestFinished(() => client.close());
    const session = openSession(client);
    await session.call({ get: GET });
    const { leaseId, fencingToken } = await client.acquire({ resource });
    const kept = openKeepAlive(client, { resource, leaseId, fencingToken });
    const json = connectJson(pair);
    const head =
      "POST /onceward.v1.IdempotencyService/Get HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json";
    const body = JSON.stringify(GET);
    const timer = setInterval(() => json.write(`${head}\r\ncontent-length: ${body.length}\r\n\r\n${body}`), 100);
    onTestFinished(() => clearInterval(timer));
    expect(String(await once(json, "data"))).toContain("200 OK");
    const ends: number[] = [];
    const closed = new Promise((resolve) => json.resume().once("close", resolve));
    for (const end of [session.ended, kept.ended, closed]) void end.then(() => ends.push(Date.now()));
    return { client, session, ends, pair };
  }

  it("closes its gRPC and JSON connections, and so does its intermediate CA", async () => {
    const { issuer, writePair, client } = sidecar.files;
    const notAfter = new Date(1000 * Math.ceil(Date.now() / 1000 + 7));
    const intermediate = issuer.intermediate("Short-lived CA", { notAfter });
    const { certificate, privateKey } = intermediate.issue(WORKLOAD);
    const [lasting, ...expiring] = await Promise.all([
      openAll("lasting", client.good),
      openAll("leaf", writePair("leaf", issuer.issue(WORKLOAD, { notAfter }))),
      openAll("chain", writePair("chain", { certificate: certificate + intermediate.certificate, privateKey })),
    ]);
    for (const { client, ends, pair } of expiring) {
      await expect.poll(() => ends.length, BOUND).toBe(3);
      expect(Math.min(...ends)).toBeGreaterThanOrEqual(notAfter.getTime());
      await expect.poll(async () => (await refusalOf(client.get(GET))).code, BOUND).toBe("UNAUTHENTICATED");
      expect((await postJson(sidecar, "IdempotencyService/Get", GET, { pair })).body.message).toContain("has expired");
    }
    expect(await lasting.session.call({ get: GET })).toMatchObject({ get: { found: false } });
    expect(lasting.ends).toEqual([]);
  });

  it.each(["TLSv1.2", "TLSv1.3"])("cannot be extended by resuming a %s session", async (maxVersion) => {
    const first = connectJson(sidecar.files.client.good, { maxVersion });
    const [session] = await once(first.resume(), "session");
    const second = connectJson(sidecar.files.client.good, { maxVersion, session });
    await once(second, "secureConnect");
    expect(second.isSessionReused()).toBe(false);
  });
});

describe("the timer of an expiry", () => {
  function timerAt(days: number) {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const act = vi.fn();
    return { act, cancel: runAt(Date.now() + days * DAY_MS, act) };
  }

  it("waits longer than Node's limit of 24 days", () => {
    const { act } = timerAt(26);
    vi.advanceTimersByTime(26 * DAY_MS - 1);
    expect(act).not.toHaveBeenCalled();
    vi.advanceTimersByTime(1);
    expect(act).toHaveBeenCalledOnce();
  });

  it("follows a clock that is set forward", () => {
    const { act } = timerAt(26);
    vi.setSystemTime(Date.now() + 30 * DAY_MS);
    vi.advanceTimersByTime(60_000);
    expect(act).toHaveBeenCalledOnce();
  });

  it("can be cancelled after it was rearmed", () => {
    const { cancel } = timerAt(2);
    vi.advanceTimersByTime(DAY_MS);
    cancel();
    expect(vi.getTimerCount()).toBe(0);
  });
});
