import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { reservePort } from "../../../support/ports.ts";
import { type InboxLab, type OpenLab, ORDERS } from "../lab.ts";
import { HMAC, send } from "./steps.ts";

const QUEUE = { ...ORDERS, reason: "test" };
const DOUBLED = "Content-Length: 2\r\nContent-Length: 2\r\n\r\nok";

/** The target writes these pieces one by one, and disconnects. */
function respondWith(lab: InboxLab, ...pieces: string[]) {
  lab.receiver.respond = async (_, { socket }) => {
    for (const piece of pieces) await sleep(5).then(() => socket?.write(piece));
    return void socket?.end();
  };
}

async function targetOf(lab: InboxLab, key: string) {
  return (await lab.call("GetEvent", { source: "orders", key })).targets[0];
}

export function deliveryCases(open: OpenLab): void {
  it("trusts the status line of a malformed response, but not of a cut one", async () => {
    const lab = await open({ webhook: { ...HMAC, targets: undefined } });
    for (const [key, pieces, statuses, dead, synchronous] of [
      ["whole", [`HTTP/1.1 200 OK\r\n${DOUBLED}`], [200], 0, 200],
      ["split", ["HTTP/1.1 2", "02 Accepted\r\n", DOUBLED], [202], 0, 202],
      ["disguised", ["HTTP/1.1 500 Error\r\n", "HTTP/1.1 200 OK\r\n\r\n"], [500, 500], 1, 500],
      ["cut", ["HTTP/1.1 200 OK\r\nContent-"], [0, 0], 2, 503],
    ] as const) {
      respondWith(lab, ...pieces);
      await lab.enqueue(key);
      await lab.settle({ dead });
      expect((await targetOf(lab, key))?.lastAttempts.map(({ status }) => status)).toEqual(statuses);
      expect(await send(lab, { id: key })).toMatchObject({ status: synchronous, ...(key !== "cut" && { text: "" }) });
      await send(lab, { id: key });
      expect(lab.receiver.received.splice(0)).toHaveLength(2 * statuses.length);
    }
  });

  it("stores only the origin of a redirect", async () => {
    const lab = await open({ target: { max_attempts: 1 } });
    let dead = 0;
    for (const [location, response] of [
      ["https://user:hidden@new.example/hidden?hidden#hidden", "(redirect to https://new.example, with another path)"],
      ["/a?hidden", `(redirect to http://${lab.address}, with the same path)`],
      ["mailto:hidden", "(redirect to an invalid URL)"],
    ]) {
      lab.receiver.respond = (_, outgoing) => void outgoing.writeHead(308, { location }).end(location);
      await lab.enqueue(`e${++dead}`);
      await lab.settle({ dead });
      const target = await targetOf(lab, `e${dead}`);
      expect(target?.lastAttempts).toMatchObject([{ status: 308, error: "the target returned 308", response }]);
      expect(JSON.stringify([target, lab.logged])).not.toContain("hidden");
    }
  });

  it("says that a resent event is a dead letter, and does not redrive it", async () => {
    const lab = await open({ webhook: HMAC });
    lab.respond = () => 500;
    await send(lab, { id: "a" });
    await lab.settle({ dead: 1 });
    const text = expect.stringMatching(/already received.*dead letter.*inbox redrive/);
    expect(await send(lab, { id: "a" })).toMatchObject({ status: 200, text });
    await lab.restart({ webhook: { ...HMAC, ack: "[accepted]" } });
    expect(await send(lab, { id: "a" })).toMatchObject({ status: 200, text: "[accepted]" });
    await lab.settle({ dead: 1 });
    expect(lab.receiver.received).toHaveLength(2);
  });

  it("makes a dead letter of an event that is older than max_age, and sends it once for each redrive", async () => {
    const lab = await open({ topic: { order: "next" }, target: { max_attempts: 0, max_age: "10ms" } });
    await lab.call("PauseQueue", QUEUE);
    await lab.enqueue("e", "s", 1);
    await sleep(50);
    await lab.call("ResumeQueue", QUEUE);
    await lab.settle({ dead: 1 });
    expect(lab.receiver.received).toEqual([]);
    lab.respond = () => 409;
    await lab.call("Redrive", QUEUE);
    await lab.settle({ dead: 1 });
    expect(lab.receiver.received).toHaveLength(1);
    expect((await targetOf(lab, "e"))?.record?.lastError).toMatch(
      /older than max_age.*returned 409.*record has expired/,
    );
    lab.respond = () => 200;
    await lab.call("Redrive", QUEUE).then(() => lab.settle());
    await lab.enqueue("e", "s", 1).then(() => lab.settle());
    await lab.call("Replay", { ...QUEUE, run: "again" }).then(() => lab.settle());
    expect(lab.accepted.map(({ headers }) => headers["onceward-replay"])).toEqual([undefined, "again"]);
  });

  it("applies max_age while the target is unreachable, also after a redrive", async () => {
    const lab = await open({ target: { url: `http://127.0.0.1:${await reservePort()}/`, max_age: "100ms" } });
    await lab.enqueue("e");
    await lab.settle({ dead: 1 });
    await lab.call("Redrive", QUEUE);
    await lab.settle({ dead: 1 });
    expect((await targetOf(lab, "e"))?.record?.lastError).toMatch(/older than max_age.*cannot connect/);
  });
}
