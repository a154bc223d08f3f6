import { randomBytes } from "node:crypto";
import { describe, expect, it } from "vitest";
import { run } from "../docs/followed.ts";
import { type InboxLab, keys, ORDERS, openLab, POLL } from "../service/inbox/lab.ts";
import { MAIN } from "../support/program.ts";
import { labels, onceward } from "./process.ts";

/** Contains shell metacharacters and terminal control characters. */
const HOSTILE = "o'1 $(echo x) `y` \\ \u001b[2J\u202e\n#é";
const CONTROL = /[^\n\P{Cc}]|\u202e/u;

function commandsOf(lab: InboxLab) {
  const env = { ONCEWARD_ADDRESS: lab.sidecar().listen };
  const inbox = (...args: string[]) => onceward(["inbox", ...args, "-n", lab.namespace], { env });
  return {
    env,
    inbox,
    async json(...args: string[]) {
      const { stdout } = await inbox(...args, "--json");
      return stdout
        .trimEnd()
        .split("\n")
        .map((line) => JSON.parse(line));
    },
    shell: (line: string) =>
      run("bash", ["-c", `onceward() { "$NODE" "$MAIN" "$@"; }; ${line}`], { ...env, NODE: process.execPath, MAIN }),
  };
}

describe("onceward inbox", { timeout: 180_000 }, () => {
  it("shows an event's delivery attempts with the target's responses, and lists delivered events", async () => {
    const lab = await openLab();
    const { inbox } = commandsOf(lab);
    const statuses = [422, 200];
    lab.respond = () => statuses.shift() ?? 200;
    lab.responseBody = () => (statuses.length > 0 ? `no such customer ${HOSTILE}` : "thanks");
    await lab.enqueue("e1");
    await lab.settle();
    const [shown, listed] = await Promise.all([inbox("show", "orders", "e1"), inbox("list", "--state", "delivered")]);
    expect(shown.stdout).toMatch(/^1 +a +\d{4}-\S+ +\d+ms +422 +no such customer .*\n2 +a +\S+ +\d+ms +200 +thanks$/m);
    expect(shown.stdout).not.toMatch(CONTROL);
    expect(listed.stdout).toMatch(/^e1 +orders +a +DELIVERED +2 /m);
  });

  it("lists the types of dead letters and of delivered events", async () => {
    const lab = await openLab();
    const { inbox } = commandsOf(lab);
    lab.respond = () => 500;
    const body = JSON.stringify({ type: "charge.refunded" });
    await inbox("enqueue", "orders", "e1", "--body", body, "--content-type", "application/json");
    await lab.settle({ dead: 1 });
    expect((await inbox("list")).stdout).toMatch(/ TYPE +LAST ERROR\ne1 .* charge\.refunded +the target returned 500/);
    lab.respond = () => 200;
    await inbox("redrive", "orders", "--reason", "fixed");
    await lab.settle();
    expect((await inbox("list", "--state", "delivered")).stdout).toContain("charge.refunded");
  });

  it("pauses and resumes a target, shows its last error, and ends a delivery's backoff with redrive", async () => {
    const lab = await openLab({ target: { backoff_base: "1d", backoff_cap: "1d" } });
    const { inbox } = commandsOf(lab);
    lab.respond = () => 503;
    await lab.enqueue("e1");
    await expect
      .poll(() => lab.call("ListQueues", {}), POLL)
      .toMatchObject({ queues: [{ lastError: expect.stringMatching(/503/) }] });
    lab.respond = () => 200;
    expect((await inbox("pause", "--target", "a", "--reason", "why")).stdout).toBe("orders to a: paused\n");
    const [status, redrive] = await Promise.all([
      inbox("status"),
      inbox("redrive", "orders", "--state", "waiting", "--reason", "why"),
    ]);
    expect(status.stdout).toContain("paused; the target returned 503");
    expect(redrive.stdout).toBe("orders to a: redrove 1 waiting delivery\n");
    expect((await inbox("resume", "orders", "--reason", "why")).stdout).toBe("orders to a: resumed\n");
    await lab.settle();
  });

  it("prints, in `show`, a command that retries only the event shown", async () => {
    const lab = await openLab({ target: { backoff_base: "24h", backoff_cap: "24h" } });
    const { inbox, shell } = commandsOf(lab);
    lab.respond = () => 503;
    await Promise.all([lab.enqueue(HOSTILE, `-${HOSTILE}`), lab.enqueue("other")]);
    const errors = async () => (await lab.call("ListDeliveries", ORDERS)).deliveries.filter((one) => one.lastError);
    await expect.poll(errors, POLL).toHaveLength(2);
    lab.respond = () => 200;
    const { stdout } = await inbox("show", "orders", HOSTILE);
    const [, command = ""] = /^To retry a now \(its backoff ends in .*\):\n(.*)$/m.exec(stdout) ?? [];
    expect(await shell(command)).toContain("redrove 1 waiting delivery");
    await lab.settle({ waiting: 1 });
    expect(lab.bodies()).toEqual([HOSTILE]);
  });

  it("enqueues from an argument or stdin, and shows the event as text, JSON or raw bytes", async () => {
    const lab = await openLab();
    const { env, inbox, json, shell } = commandsOf(lab);
    const enqueue = (body: string) => ["enqueue", "orders", HOSTILE, "--body", body, "--stream", HOSTILE];
    expect(await inbox(...enqueue('{"a":"\u009b"}'))).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^ACCEPTED/),
    });
    expect(await inbox(...enqueue("other"), "--json")).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/"outcome":"MISMATCH"/),
    });
    const stdin = randomBytes(600_000);
    await onceward(["inbox", "enqueue", "orders", "large", "--body-file", "-", "-n", lab.namespace], { env, stdin });
    await lab.settle();
    const types = lab.accepted.map(({ headers }) => headers["content-type"]);
    expect(types).toEqual(["application/json", "application/octet-stream"]);

    const { stdout } = await inbox("show", "orders", HOSTILE);
    expect(stdout).not.toMatch(CONTROL);
    expect(labels(stdout)).toMatchObject({ body: '{"a":"\\u{9b}"}', a: expect.stringMatching(/^SUCCEEDED/) });
    const [large] = await json("show", "orders", "large");
    expect(large.bodyBase64).toBe(stdin.toString("base64"));
    const raw = await shell(
      `onceward inbox show orders --id=${large.event.eventId} -n ${lab.namespace} --body | base64 -w0`,
    );
    expect(raw).toBe(large.bodyBase64);
    expect(await inbox("show", "orders", "none")).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/has no such event/),
    });
  });

  it("lists, redrives, replays and discards across pages and targets", async () => {
    const lab = await openLab({ topic: { targets: ["a", "b"] }, target: { max_attempts: 1 } });
    const { inbox, json } = commandsOf(lab);
    lab.respond = () => 500;
    await Promise.all([HOSTILE, ...keys(299)].map((key) => lab.enqueue(key)));
    await lab.settle({ dead: 600 });
    lab.respond = () => 200;
    expect((await inbox("status")).stdout).toMatch(
      /^orders +b +0 +0 +300 +the target returned 500$[\s\S]* KiB of 256 MiB +600 of 100000/m,
    );
    const listed = await inbox("list", "--target", "a", "--from", "1h");
    expect(listed.stdout.trimEnd().split("\n")).toHaveLength(301);
    expect(listed.stdout).not.toMatch(CONTROL);
    const rows = await json("list", "orders", "--state", "dead", "--limit", "301");
    expect(rows.map(({ target }) => target).join("")).toBe(`${"a".repeat(300)}b`);
    expect(await json("redrive", "orders", "--dry-run")).toMatchObject([{ count: 600, dryRun: true }]);
    const reason = ["--reason", "fixed"];
    expect((await inbox("redrive", "orders", "--target", "a", ...reason)).stdout).toBe(
      "orders to a: redrove 300 dead letters\n",
    );
    await lab.settle({ dead: 300 });
    expect((await inbox("discard", "orders", ...reason)).stdout).toMatch(/b: discarded 300 dead letters\n$/);
    expect(await json("replay", "orders", "--target", "b", "--run", "r", "--key", "e7", ...reason)).toMatchObject([
      { count: 1 },
    ]);
    await lab.settle();
    expect([new Set(lab.bodies("a")).size, lab.bodies("b")]).toEqual([300, ["e7"]]);
    expect(await json("status")).toMatchObject([{ queues: [{ dead: "0" }, { dead: "0" }] }]);
  });

  it("prints commands that unblock a stream, whatever its name, but none that skips a pending delivery", async () => {
    const lab = await openLab({ topic: { order: "next" } });
    const { inbox, json, shell } = commandsOf(lab);
    lab.respond = () => 500;
    for (const sequence of [2, 5]) await lab.enqueue(`e${sequence}`, HOSTILE, sequence);
    await lab.settle({ parked: 1, waiting: 1 });
    const { stdout } = await inbox("gaps");
    expect(stdout).not.toMatch(CONTROL);
    expect(labels(stdout)).toMatchObject({ queue: "orders to a", missing: "1, 3-4" });
    expect(await shell(labels(stdout)["to continue"] ?? "")).toMatch(/^(SKIPPED|RESET)/);
    await lab.settle({ dead: 1, parked: 1 });

    const release = Promise.withResolvers<number>();
    lab.respond = () => release.promise;
    const [dead] = await json("gaps", "orders");
    expect(dead).toMatchObject({ stream: HOSTILE, dead: ["2"] });
    expect(await shell(dead.command)).toContain("redrove 1 dead letter\n");
    const [sending] = await json("gaps");
    expect([sending.missing, sending.command]).toEqual([[{ from: "3", to: "4" }], undefined]);
    release.resolve(200);
    await lab.settle({ parked: 1 });
    expect((await json("gaps"))[0].command).toMatch(/^onceward sequence skip .* --expected-last 2 --to 4 /);
  });

  it("rejects mistyped or incomplete arguments, and names the limit when the inbox is full", async () => {
    const lab = await openLab({ topic: { inbox: { backlog_entries: 1 } } });
    const { inbox } = commandsOf(lab);
    lab.respond = () => 500;
    await lab.enqueue("k");
    await lab.settle({ dead: 1 });
    const cases = [
      [["discard", "orders", "--key", "", "--reason", "r"], 2, "It must not be empty."],
      [["discard", "orders"], 2, "--reason is required"],
      [["redrive", "order", "--dry-run"], 2, "no queue with source order. Its queues are: orders to a"],
      [["replay", "orders", "--dry-run"], 2, "--target is required"],
      [["enqueue", "orders", "k", "--body", "", "--sequence", "1"], 2, "rejected --sequence: it is not used"],
      [["enqueue", "orders", "new", "--body", ""], 69, "would exceed inbox.backlog_entries (1)"],
    ] as const;
    for (const [args, code, message] of cases) {
      expect(await inbox(...args)).toMatchObject({ code, stdout: "", stderr: expect.stringContaining(message) });
    }
    await lab.settle({ dead: 1 });
  });
});
