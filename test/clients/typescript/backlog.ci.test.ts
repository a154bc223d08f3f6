/** Outages that outlast the lease and every timeout of the caller. */

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { status } from "@grpc/grpc-js";
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { Backlog, backlogOf, type Task } from "../../../clients/typescript/src/backlog.ts";
import { Fatal, OncewardError, openOnceward, Retryable } from "../../../clients/typescript/src/index.ts";
import { SECOND } from "../../support/commands.ts";
import { eventually } from "../../support/eventually.ts";
import { reservePort } from "../../support/ports.ts";
import { anAddress, openLab, stateOf } from "./lab.ts";

const lab = await openLab();
/** Bypasses the relay, as another process would. */
const other = openOnceward({ address: lab.sidecar });
const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
const EVENTUALLY = { timeout: 60_000, interval: 20 };
const UNAVAILABLE = { status: status.UNAVAILABLE };
afterAll(() => {
  other.close();
  return lab.stop();
});
afterEach(() => {
  restore();
  warn.mockClear();
});

function restore(): void {
  lab.relay.fate = () => "pass";
}

function open(address = lab.relay.address) {
  const client = openOnceward({ address, timeoutMs: SECOND });
  onTestFinished(() => client.close());
  return client;
}

/** The sidecar executes the next call, its response is lost, and all later calls fail. */
function failFromNextCall(): void {
  lab.relay.fate = () => {
    lab.relay.fate = () => UNAVAILABLE;
    return "lose";
  };
}

/** Leaves a lapsed attempt whose effect never started, and the outage still going on. */
async function loseBegin() {
  const [client, address, effect] = [open(), anAddress(), vi.fn(() => "receipt")];
  await expect.poll(() => stateOf(client, address), EVENTUALLY).toBe("notFound");
  failFromNextCall();
  await expect(client.once("charge", address.key, effect)).rejects.toMatchObject({ outcome: "noAnswer" });
  await expect.poll(() => stateOf(other, address), EVENTUALLY).toBe("inProgress");
  await lab.advance(40 * SECOND);
  expect([await stateOf(other, address), effect.mock.calls.length]).toEqual(["unknown", 0]);
  return { client, address, effect };
}

describe("a Begin whose response was lost", () => {
  it("is released in the background after the outage", async () => {
    const { address, effect } = await loseBegin();
    restore();
    await expect.poll(() => stateOf(other, address), EVENTUALLY).toBe("retryable");
    expect([await other.once("charge", address.key, effect), warn.mock.calls]).toEqual(["receipt", []]);
  });

  it("does not reject a retry that comes before the next background try", async () => {
    const { client, address, effect } = await loseBegin();
    restore();
    expect(await client.once("charge", address.key, effect, { timeoutMs: 60 * SECOND })).toBe("receipt");
  });

  it("is released by a caller that is still retrying when the lease has lapsed", async () => {
    const address = anAddress();
    failFromNextCall();
    const result = lab.client.once("charge", address.key, (attempt) => attempt.number, { timeoutMs: 60 * SECOND });
    await expect.poll(() => stateOf(other, address), EVENTUALLY).toBe("inProgress");
    await lab.advance(40 * SECOND);
    restore();
    expect(await result).toBe(1);
  });

  it("is reported by close if the outage continues", async () => {
    (await loseBegin()).client.close();
    await expect.poll(() => warn.mock.calls[0]?.[0], EVENTUALLY).toContain("closed with 1 unconfirmed");
  });

  it("does not keep a finished program running", async () => {
    lab.relay.fate = () => UNAVAILABLE;
    const entry = new URL("../../../clients/typescript/src/index.ts", import.meta.url).href;
    const program = `const { openOnceward } = await import(${JSON.stringify(entry)});
      const client = openOnceward({ address: "${lab.relay.address}", timeoutMs: 1000 });
      console.log(await client.once("charge", "exit", () => 1).catch((error) => error.outcome));`;
    const ended = promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], { timeout: 60_000 });
    expect((await ended).stdout).toBe("noAnswer\n");
  });
});

it("stays held if the caller chose the attempt id, since its effect may have run", async () => {
  const [address, effect] = [anAddress(), vi.fn()];
  await other.begin(address, { attemptId: "mine", lapsePolicy: "hold" });
  await lab.advance(40 * SECOND);
  const outcome = { kind: "unresolved", ownAttempt: true };
  await expect(other.run(address, { attemptId: "mine" }, effect)).rejects.toMatchObject({ outcome });
  expect([await stateOf(other, address), effect.mock.calls.length]).toEqual(["unknown", 0]);
});

it("keeps no entry for a Begin that had no connection", async () => {
  const client = open(`127.0.0.1:${await reservePort()}`);
  const add = vi.spyOn(backlogOf(client)!, "add");
  const cause = { message: expect.stringContaining("No connection") };
  // A last try that runs into the deadline does not show whether it was sent.
  await eventually(async () => {
    add.mockClear();
    await expect(client.once("charge", "k", () => 1)).rejects.toMatchObject({ cause });
  });
  expect(add).not.toHaveBeenCalled();
});

it.each([
  ["succeeded", () => "receipt", "the effect has run, but its result was not stored"],
  ["failed", () => Promise.reject(new Fatal("declined")), "declined"],
  ["retryable", () => Promise.reject(new Retryable("busy")), "busy"],
])("stores the outcome %s after the caller has stopped retrying Complete", async (state, end, error) => {
  const address = anAddress();
  const now = performance.now.bind(performance);
  const clock = vi.spyOn(performance, "now");
  onTestFinished(() => clock.mockRestore());
  lab.relay.fate = ({ rpc }) => {
    if (!rpc.startsWith("Complete")) return "pass";
    clock.mockImplementation(() => now() + 40 * SECOND);
    return UNAVAILABLE;
  };
  await expect(open().once<string>("charge", address.key, end, { timeoutMs: 60 * SECOND })).rejects.toThrow(error);
  await lab.advance(40 * SECOND);
  expect(await stateOf(other, address)).toBe("unknown");
  restore();
  await expect.poll(() => stateOf(other, address), EVENTUALLY).toBe(state);
  if (state === "succeeded") expect(await other.once("charge", address.key, () => "again")).toBe("receipt");
});

describe("the list", () => {
  const down = (shard?: string) => new OncewardError("UNAVAILABLE", "down", { shard });
  function openList(limits: { ageMs?: number; entries?: number; bytes?: number } = {}) {
    const connection = () => ({ calls: other, close() {} });
    const list = new Backlog(connection, { ageMs: 600_000, entries: 100_000, bytes: 1000, ...limits });
    onTestFinished(() => list.close());
    return { list, add: (send: Task["send"], bytes = 0) => list.add({ address: anAddress(), bytes, send }, down()) };
  }

  it("sends few calls to an unavailable shard, and drains the others", async () => {
    const { list, add } = openList();
    const [failing, healthy] = [vi.fn(() => Promise.reject(down("a"))), vi.fn(async () => {})];
    for (let count = 0; count < 5000; count++) list.add({ address: anAddress(), bytes: 0, send: failing }, down("a"));
    for (let count = 0; count < 5000; count++) add(healthy);
    await expect.poll(() => healthy.mock.calls.length, EVENTUALLY).toBe(5000);
    expect(failing.mock.calls.length).toBeLessThan(200);
  });

  it.each([{ entries: 1 }, { bytes: 15 }])("drops new entries beyond %o, with one warning", async (limits) => {
    const { list, add } = openList(limits);
    const [kept, dropped] = [vi.fn(async () => {}), vi.fn()];
    for (const send of [kept, dropped, dropped]) add(send, 10);
    await list.close();
    expect([kept, dropped, warn].map(({ mock }) => mock.calls.length)).toEqual([1, 0, 1]);
  });

  it.each([
    [down(), "unavailable for too long"],
    [new OncewardError("PERMISSION_DENIED", "no role"), "no role"],
  ])("ends an entry that is too old or is rejected: %s", async (error, why) => {
    openList({ ageMs: 200 }).add(() => Promise.reject(error));
    await expect.poll(() => warn.mock.calls.join(), EVENTUALLY).toContain(why);
  });

  it("repeats a try that was in flight at close and then fails", async () => {
    const { list, add } = openList();
    const inFlight = Promise.withResolvers<void>();
    const send = vi.fn(async () => {}).mockReturnValueOnce(inFlight.promise);
    add(send);
    const closed = list.close();
    inFlight.reject(down());
    await closed;
    expect([send.mock.calls.length, warn.mock.calls]).toEqual([2, []]);
  });

  it("tries once more when it is closed", async () => {
    const { list, add } = openList();
    const send = vi.fn(async () => {}).mockRejectedValueOnce(down());
    add(send);
    await new Promise(setImmediate);
    await list.close();
    expect([send.mock.calls.length, warn.mock.calls]).toEqual([2, []]);
  });
});
