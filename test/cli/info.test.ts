import { expect, it } from "vitest";
import { freshFolder } from "../support/sidecar.ts";
import { labels, startBeside } from "./process.ts";

it("onceward info knows no trouble where everything is served", async () => {
  const beside = await startBeside();
  const { code, stdout } = await beside.onceward("info");
  await beside.stop();
  expect({ code, ...labels(stdout) }).toMatchObject({ code: 0, trouble: "none known" });
});

it("onceward info tells what is not served, and why", async () => {
  const { path, remove } = freshFolder();
  // Nobody listens there.
  const beside = await startBeside({ ONCEWARD_STORE: `redis+unix://${path}/none.sock` });
  const { code, stdout } = await beside.onceward("info");
  await beside.stop();
  remove();
  expect(code).toBe(0);
  expect(stdout).toMatch(/^trouble +shard main is not served: it is unreachable or not responding$/m);
  expect(stdout).toMatch(/^trouble +leases are not served: \S/m);
  expect(stdout).not.toContain("none known");
});
