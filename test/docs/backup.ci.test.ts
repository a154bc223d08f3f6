import { expect, it, onTestFinished } from "vitest";
import { copy, countReplays, folder, POLL, readySidecar, redis, runEffects } from "../copy/lab.ts";
import { openReceiver } from "../proxy/inbox/lab.ts";
import { MAIN } from "../support/program.ts";
import { RedisCluster } from "../support/redis-cluster.ts";
import { page, run } from "./followed.ts";
import { expectShown } from "./shown.ts";

const PAGE = page("docs/backup.md") + page("docs/reference/moving-a-store.md");
const RECOVERY = PAGE.slice(PAGE.indexOf("\n## Recovering from a data loss"), PAGE.indexOf("\n## Move a store in use"));
const REST = PAGE.replace(RECOVERY, "");
/** The commands in the table of step 6, without their options. */
const ACTIONS_TO_REPEAT = new Set(RECOVERY.match(/(?<=^ +\| [^|]*`)\w[\w ]*?(?=`| --)/gm));

it.each(["", "true", "false"])(
  "recovers from a loss as the page says (strict: %j)",
  { timeout: 180_000 },
  async (strict) => {
    const stops = strict !== "false";
    const [directory, server] = [folder(), await redis({ tcp: true })];
    const receiver = await openReceiver({ onTestFinished });
    receiver.respond = () => 503;
    const inbox = {
      topics: [{ name: "orders", namespace: "payments", targets: ["audit"] }],
      targets: { audit: { url: receiver.url, sign: "none" } },
    };
    const first = await readySidecar(server.url(), {}, inbox);
    await runEffects(first, 30);
    await first.client.enqueue("orders", "o1", "waiting", { namespace: "payments" });
    await copy(server.url(), `file:${directory}/latest.backup`);
    await first.stop();
    const sidecar = await readySidecar(server.url(), { ONCEWARD_STRICT: strict }, inbox);
    await server.client().flushall();
    await server.restart();
    if (stops) await expect.poll(sidecar.readiness, POLL).toContain("accept-loss");
    else await expect.poll(() => runEffects(sidecar, 2).then(() => countReplays(sidecar, 2)), POLL).toBe(2);

    const steps = [...RECOVERY.matchAll(/tried: loss -->\n *```sh\n *onceward (.*)\n(?: *# (.*))?/g)];
    expect(steps).toHaveLength(5);
    for (const [, args = "", prints = ""] of steps) {
      const here = args.replace("cache:6379", `127.0.0.1:${server.port}`);
      const env = {
        NODE: process.execPath,
        MAIN,
        DIRECTORY: directory,
        NO_COLOR: "1",
        ONCEWARD_ADDRESS: sidecar.address,
      };
      const printed = await run("bash", ["-c", `cd "$DIRECTORY" && "$NODE" "$MAIN" ${here}`], env);
      expectShown(printed, prints, args);
      if (args.includes("--merge")) expect(printed).toMatch(stops ? /ran again +0\n/ : /ran again +2\n/);
      if (args.endsWith("--pause")) {
        expect(new Set(/^erase, .*/m.exec(printed)?.[0].split(", "))).toEqual(ACTIONS_TO_REPEAT);
      }
    }
    await sidecar.ready();
    expect(await countReplays(sidecar, 30)).toBe(30);
  },
);

it("backs up, restores and moves a store as the page says", { timeout: 180_000 }, async () => {
  const [directory, server, cluster] = [folder(), await redis({ tcp: true }), await RedisCluster.start()];
  onTestFinished(() => cluster.remove());
  await runEffects(await readySidecar(server.url()), 30);
  const steps = [...REST.matchAll(/^ *onceward (.*)\n *# (.*)$/gm)];
  expect(steps).toHaveLength(7);
  for (const [, args = "", prints = ""] of steps) {
    const here = args
      .replace("old-host:6379", `127.0.0.1:${server.port}`)
      .replace("redis-cluster://new-host:6379", cluster.url());
    const env = { NODE: process.execPath, MAIN, DIRECTORY: directory, NO_COLOR: "1" };
    const printed = await run("bash", ["-c", `cd "$DIRECTORY" && "$NODE" "$MAIN" ${here}`], env);
    expectShown(printed, prints, args);
    expect(printed, args).toMatch(/\nrecords +30\n/);
  }
  for (const store of [cluster.url(), server.url(1)])
    expect(await countReplays(await readySidecar(store), 30)).toBe(30);
});
