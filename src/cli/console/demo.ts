/** `onceward demo --console`: a temporary sidecar with an incident in it, and its console. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EXIT_CODE, type ExitCode } from "../../base/exit-code.ts";
import { durationMs } from "../../base/units.ts";
import { keepBusy, providerExport, stageIncident } from "../../demo/incident.ts";
import { openTargets } from "../../demo/incident-targets.ts";
import { Sidecar } from "../../demo/processes.ts";
import { print } from "../output.ts";
import { Interruption } from "../process/signals.ts";
import { withClient } from "../sidecar.ts";
import { whoAmI } from "../whoami.ts";
import { startRelay } from "./relay.ts";

export async function runConsoleDemo(json: true | undefined): Promise<ExitCode> {
  const interruption = new Interruption();
  const folder = mkdtempSync(join(tmpdir(), "onceward-demo-"));
  const config = join(folder, "onceward.yaml");
  const csv = join(folder, "provider-export.csv");
  const targets = await openTargets();
  const sidecar = new Sidecar(folder, undefined, { ONCEWARD_CONFIG: config });
  try {
    writeFileSync(config, JSON.stringify(targets.settings));
    if (!json) print("Starting a temporary sidecar and staging an incident…");
    const connection = { address: await sidecar.open(), timeout: durationMs(30_000) };
    await withClient(connection, async (call) => {
      await stageIncident(call);
      // A file that is older than a record does not release it.
      writeFileSync(csv, providerExport());
      const relay = await startRelay(call, { ...connection, port: 0, readOnly: false, traceUrl: "", actor: whoAmI() });
      print(json ? JSON.stringify({ url: relay.url, address: connection.address, export: csv }) : tour(relay.url, csv));
      await keepBusy(call, interruption.signal).finally(() => relay.close());
    });
  } catch (error) {
    // Ctrl-C also stops the sidecar, so calls in flight fail.
    if (!interruption.signal.aborted) throw error;
  } finally {
    await sidecar.close();
    targets.close();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
    interruption.close();
  }
  return EXIT_CODE.done;
}

function tour(url: string, csv: string): string {
  return `
A payment provider had an outage. Open the console, and press Ctrl-C when you are done:

  ${url}

Things to try:
  - Search for order-1003 to see its attempts, and resolve it.
  - Under Records > Reconcile, drop ${csv}
    with the operation charge, the key column Reference and the condition Status=Paid.
  - Redrive the dead letters under Inbox, and skip the missing event under Streams.
  - See who is replaying a request under Retries, and your own decisions under Audit.`;
}
