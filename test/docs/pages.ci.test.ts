import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { PACKAGES } from "../../examples/orders/python.ts";
import { pythonWith } from "../../scripts/support/python.ts";
import { sleep } from "../../src/base/wait.ts";
import { effectIdOf } from "../../src/cli/effect-row.ts";
import { type RunningSidecar, startProcess } from "../support/sidecar.ts";
import { blockOf, follow, page, ROOT, run, stepsOf } from "./followed.ts";
import { expectShown } from "./shown.ts";

const INSTALL_MS = 240_000;

/** Each page with what people are told to try, and at least how many commands that is. */
const PAGES = [
  ["docs/calling.md", 4],
  ["docs/reference/direct-calls.md", 4],
  ["docs/ordering.md", 4],
  ["docs/reference/streams.md", 6],
  ["docs/leases.md", 1],
  ["docs/reference/leases.md", 2],
  ["docs/run.md", 3],
  ["docs/reference/records.md", 4],
] as const;

let directory = "";
let sidecar: RunningSidecar;
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "onceward-readme-"));
  const store = `embedded:${join(directory, "store")}`;
  sidecar = await startProcess({ ONCEWARD_STORE: store, ONCEWARD_WEB_LISTEN: "127.0.0.1:0" });
});
afterAll(async () => {
  sidecar.signal("SIGKILL");
  await sidecar.exited;
  rmSync(directory, { recursive: true, force: true });
});

describe("a page, followed by a stranger", () => {
  it.each(PAGES)("prints at each command what %s says", { timeout: 120_000 }, async (path, least) => {
    const steps = stepsOf(page(path));
    expect(steps.length).toBeGreaterThanOrEqual(least);
    // The pages share one sidecar, whose JSON listener is off by default.
    if (steps.some(({ command }) => command.includes(":7602")))
      expect(page(path)).toContain("ONCEWARD_WEB_LISTEN=127.0.0.1:7602 onceward serve");
    for await (const { asked, printed, prints } of follow(steps, sidecar.ready)) {
      expectShown(printed, prints, asked);
    }
  });
});

describe("the README's first example", () => {
  it("runs the first command and replays it for the second", { timeout: 120_000 }, async () => {
    const script = blockOf(page("README.md"), "duplicate");
    const printed = await run("bash", ["-c", script], { ONCEWARD_ADDRESS: sidecar.ready.listen });
    expect(printed.trimEnd().split("\n")).toEqual(script.match(/(?<=^# ).*/gm));
    expect(printed).not.toContain("second charge");
  });
});

describe("the JSON example", () => {
  it("stores a result that a client library replays for the same request", async () => {
    const text = page("docs/reference/direct-calls.md").replaceAll("payment-20", "payment-24");
    const steps = stepsOf(text)
      .filter(({ command }) => command.startsWith("curl"))
      .slice(0, 2);
    await Array.fromAsync(follow(steps, sidecar.ready));
    const onceward = openOnceward({ address: sidecar.ready.listen });
    const replayed = onceward.once("charge", "payment-24", () => "a second charge", { fingerprint: { amount: 100 } });
    expect(await replayed.finally(() => onceward.close())).toEqual({ cents: 100 });
  });
});

describe("the advice for direct calls", () => {
  const call = async (rpc: string, request: object) => {
    const init = { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(request) };
    return Object(
      await (await fetch(`http://${sidecar.ready.web}/onceward.v1.IdempotencyService/${rpc}`, init)).json(),
    );
  };

  it.each([
    ["a result over 3 MiB", { body: Buffer.alloc(3 * 2 ** 20 + 1).toString("base64") }],
    ["a number in the metadata", { metadata: { status: 201 } }],
  ])("replays an omitted result after Complete was rejected for %s", async (key, result) => {
    const address = { operation: "charge", key };
    const { attempt } = await call("Begin", { address, lapsePolicy: "HOLD" });
    const complete = { address, fencingToken: attempt.fencingToken, kind: "SUCCEEDED" };
    expect(await call("Complete", { ...complete, result })).toMatchObject({ code: "invalid_argument" });
    expect(await call("Complete", { ...complete, result: { bodySize: "1" } })).toMatchObject({ outcome: "STORED" });
    expect(await call("Begin", { address })).toMatchObject({ outcome: "REPLAY", record: { resultOmitted: true } });
  });

  it("sets ownAttempt only for the caller whose Begin started the lapsed attempt", async () => {
    const begin = (attemptId: string) =>
      call("Begin", { address: { key: "lost" }, attemptId: attemptId.repeat(32), lapsePolicy: "HOLD", leaseMs: "100" });
    await begin("a");
    await expect.poll(() => begin("b")).toMatchObject({ outcome: "UNRESOLVED" });
    expect([(await begin("a")).ownAttempt, (await begin("b")).ownAttempt]).toEqual([true, undefined]);
  });
});

describe("an example in Python", () => {
  let python = "";
  const given = () => ({ ONCEWARD_ADDRESS: sidecar.ready.listen, DATABASE: join(directory, "python.db") });
  const inDatabase = <Answer>(ask: (database: DatabaseSync) => Answer): Answer => {
    const database = new DatabaseSync(join(directory, "python.db"));
    try {
      return ask(database);
    } finally {
      database.close();
    }
  };
  beforeAll(async () => {
    python = await pythonWith(PACKAGES);
  }, INSTALL_MS);

  it("charges once, though it is killed before it can say so", async () => {
    const killed = page("examples/python/charge.py").replace(
      /^( +)onceward\.Complete/m,
      "$1os.kill(os.getpid(), 9)\n$&",
    );
    const short = await startProcess({
      ONCEWARD_STORE: `embedded:${join(directory, "short")}`,
      ONCEWARD_LEASE: "200ms",
    });
    const charge = (...args: readonly string[]) =>
      run(python, args, { ...given(), ONCEWARD_ADDRESS: short.ready.listen });
    await expect(charge("-c", killed)).rejects.toMatchObject({ cause: { signal: "SIGKILL" } });
    await sleep(250);
    expect(await charge("examples/python/charge.py")).toMatch(/^STARTED/);
    expect(await charge("examples/python/charge.py")).toBe("REPLAY charged 100 EUR\n");
    const rows = "SELECT balance, onceward_effects.id FROM accounts, onceward_effects";
    const found = inDatabase((database) => database.prepare(rows).all());
    const id = effectIdOf({ namespace: "default", operation: "charge", stream: "", key: "payment-19" });
    expect(found).toMatchObject([{ balance: 900, id }]);
    short.signal("SIGTERM");
    await short.exited;
  });

  it("leaves no file behind", async () => {
    const folder = join(directory, "elsewhere");
    mkdirSync(folder);
    symlinkSync(join(ROOT, "proto"), join(folder, "proto"));
    const args = ["-C", folder, python, join(ROOT, "examples/python/charge.py")];
    await run("env", args, { ONCEWARD_ADDRESS: sidecar.ready.listen });
    expect(readdirSync(folder)).toEqual(["proto"]);
  });
});
