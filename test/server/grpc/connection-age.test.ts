import { once } from "node:events";
import { connect, createServer, type ServerHttp2Session } from "node:http2";
import type { AddressInfo } from "node:net";
import { connectivityState } from "@grpc/grpc-js";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { allowPingWhenClosed } from "../../../src/server/grpc/ping-while-closing.ts";
import { SECOND } from "../../support/commands.ts";
import { eventually } from "../../support/eventually.ts";
import { openKeepAlive } from "../../support/keep-alive.ts";
import { openSession } from "../../support/session.ts";
import { fresh, openWire, type Wire } from "../../support/wire.ts";

const LONG_WAIT = { timeout: 20_000 };

describe("a connection that has reached its maximum age", () => {
  let wire: Wire;
  beforeEach(async () => {
    wire = await openWire({ env: { ONCEWARD_CONNECTION_AGE_MAX: "500ms" } });
  });
  afterEach(() => wire.stop());

  const isClosing = () => wire.client.calls.getChannel().getConnectivityState(false) !== connectivityState.READY;

  it("is closed, and the next call uses a new connection", async () => {
    expect(await wire.client.begin({ address: fresh() })).toMatchObject({ outcome: "STARTED" });
    await eventually(isClosing, LONG_WAIT);
    expect(await wire.client.begin({ address: fresh() })).toMatchObject({ outcome: "STARTED" });
  });

  it("stays open for an active KeepAlive stream, and for a Session stream with a pending call", async () => {
    const { at, token } = await wire.begun();
    const session = openSession(wire.client);
    const waiting = session.call({ begin: { address: at, waitMs: 20 * SECOND } });
    const { leaseId, fencingToken } = await wire.client.acquire({ resource: "report", ttlMs: 60 * SECOND });
    const keepAlive = openKeepAlive(wire.client, { resource: "report", leaseId, fencingToken, ttlMs: 60 * SECOND });
    await eventually(() => isClosing() && keepAlive.told.length === 1, LONG_WAIT);
    const leases = () => wire.client.leases.getChannel().getConnectivityState(false);
    await eventually(() => leases() !== connectivityState.READY, LONG_WAIT);
    keepAlive.send();
    await eventually(() => keepAlive.told.length === 2, LONG_WAIT);
    await wire.client.complete({ address: at, fencingToken: token, kind: "SUCCEEDED" });
    expect((await waiting).begin).toMatchObject({ outcome: "REPLAY" });
    expect([await keepAlive.halfClose(), await session.halfClose()]).toMatchObject([{ code: "OK" }, { code: "OK" }]);
  });
});

it("a closing connection can still be pinged while a call runs on it", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`); // a TCP listener
  const opened = once(server, "stream");
  const answer = client.request({});
  const [stream] = await opened;
  const session: ServerHttp2Session = stream.session;
  allowPingWhenClosed(session);
  session.close();
  await eventually(() => client.closed, LONG_WAIT);
  const answered = new Promise((resolve) => {
    // grpc-js drops the connection unless ping returns true.
    expect(session.ping((error) => resolve(error))).toBe(true);
  });
  expect(await answered).toBe(null);
  stream.end("late");
  expect(String(await answer.toArray())).toBe("late");
  await new Promise((resolve) => server.close(resolve));
});
