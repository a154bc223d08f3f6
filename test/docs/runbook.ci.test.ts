/** Follows "Resolving an unknown outcome" in docs/runbook.md, for a request that the guard holds. */

import { expect, it, onTestFinished } from "vitest";
import { labels } from "../cli/process.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import { eventually } from "../support/eventually.ts";
import { openService } from "../support/guarded.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { page, run } from "./followed.ts";
import { expectShown } from "./shown.ts";

const RUNBOOK = page("docs/runbook.md");

/** The commands in the blocks with this mark, each with the output that its comment shows. */
function stepsIn(mark: string) {
  const blocks = [...RUNBOOK.matchAll(new RegExp(`<!-- tried: ${mark} -->\\n *\`\`\`sh\\n([^\`]*)`, "g"))];
  return blocks.flatMap(([, block = ""]) => [...block.matchAll(/([^#]+)((?: *# .*\n)+)/g)]);
}

it.for([
  { mark: "happened", state: "SUCCEEDED", retry: [201, '{"id":17}\n'], runs: 1 },
  { mark: "released", state: "RETRYABLE", retry: [200, "charged"], runs: 2 },
  { mark: "group", state: "RETRYABLE", retry: [200, "charged"], runs: 2 },
  { mark: "group", status: 429, state: "RETRYABLE", retry: [200, "charged"], runs: 2 },
])("leads from an Idempotency-Key to a $state record", { timeout: 120_000 }, async (row) => {
  const { mark, status = 500, ...expected } = row;
  const folder = freshFolder();
  onTestFinished(() => killAll().finally(folder.remove));
  let runs = 0;
  const upstream = await openService((_, response) => response.writeHead(++runs === 1 ? status : 200).end("charged"));
  onTestFinished(upstream.close);
  const { ready } = await startProcess({
    ONCEWARD_STORE: `embedded:${folder.path}/store`,
    ...GUARD_CHOICES,
    ONCEWARD_HTTP_LISTEN: "127.0.0.1:0",
    ONCEWARD_HTTP_UPSTREAM: upstream.address,
    ONCEWARD_HTTP_NAMESPACE: "payments",
  });
  const headers = { authorization: "Bearer alice", "idempotency-key": "payment-17" };
  const post = async () => {
    const response = await fetch(`http://${ready.http}/charges`, { method: "POST", headers });
    return [response.status, await response.text()];
  };
  await post();
  expect(await post()).toEqual([409, expect.stringContaining("outcome-unknown")]);

  let found: Record<string, string | undefined> = {};
  let group = "";
  const shell = (command: string) =>
    run("bash", ["-c", `cd "$FOLDER"\n${command}`], {
      ONCEWARD_ADDRESS: ready.listen,
      FOLDER: folder.path,
      KEY: found.key ?? "",
      GROUP: group,
      SEEN: found.token ?? "",
    });
  const checks = stepsIn("unknown");
  for (const [, command = "", prints = ""] of [...checks, ...stepsIn(mark)]) {
    const attempt = async () => {
      const output = await shell(command);
      expectShown(output, prints.replace(/^ *# /gm, "").replace("returned 500", `returned ${status}`), command);
      return output;
    };
    // The counts of a namespace are taken in the background.
    const printed = await (command.includes("onceward namespaces") ? eventually(attempt) : attempt());
    if (command.includes("onceward find")) found = labels(printed);
    if (command.includes("list --group")) group = /^[0-9a-f]{12}/m.exec(printed)?.[0] ?? "";
  }
  const { state } = labels(await shell(checks.at(-1)?.[1] ?? ""));
  expect({ state, retry: await post(), runs }).toEqual(expected);
});
