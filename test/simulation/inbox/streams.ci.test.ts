import { it } from "vitest";
import { unpackSnapshot } from "../../contract/snapshots.ts";
import { eventually } from "../../support/eventually.ts";
import { MAIN } from "../../support/program.ts";
import { drainCases } from "./streams.cases.ts";
import { openSite } from "./streams.ts";

drainCases({ streams: 45, kills: 1 });

// 0.6.0 has delivered e1 and crashed while it delivered e6, with e5 waiting. After a restart it delivered neither.
it.concurrent("a stream that 0.6.0 left stuck drains after the upgrade", { timeout: 300_000 }, async (context) => {
  const { settings, remove } = unpackSnapshot("0.6.0-8847154", "inbox");
  context.onTestFinished(remove);
  const { target, start } = await openSite(context);
  const upgraded = await start(MAIN, settings);
  await eventually(async () => (await upgraded.backlog()) === 0);
  context.expect(target.attempts()).toEqual(["e6@2"]);
});
