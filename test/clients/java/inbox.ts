/** A sidecar with topics, and a target that records what it receives. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { freshFolder, startProcess } from "../../support/sidecar.ts";

export async function startInbox() {
  const received: string[] = [];
  // GET returns one line per delivery. `/down` rejects every delivery.
  const target = createServer(async (request, response) => {
    const body = await text(request);
    if (request.url === "/down") response.statusCode = 503;
    else if (request.method === "POST") received.push(`${request.headers["content-type"]} ${body}`);
    response.end(request.method === "GET" ? received.join("\n") : "");
  }).listen(0, "127.0.0.1");
  await once(target, "listening");
  const url = `http://127.0.0.1:${(target.address() as AddressInfo).port}`;
  const folder = freshFolder();
  const config = join(folder.path, "onceward.yaml");
  const settings = {
    targets: { up: { url: `${url}/`, sign: "none" }, down: { url: `${url}/down`, sign: "none" } },
    topics: [
      { name: "orders", namespace: "default", targets: ["up"] },
      { name: "ledger", targets: ["up"], order: "next", namespace: "books" },
      { name: "small", targets: ["down"], inbox: { backlog_entries: 1 } },
    ],
  };
  writeFileSync(config, JSON.stringify(settings));
  const sidecar = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store`, ONCEWARD_CONFIG: config });
  return {
    env: { TEST_INBOX_ADDRESS: sidecar.ready.listen, TEST_INBOX_TARGET: url },
    async stop() {
      sidecar.signal("SIGKILL");
      await sidecar.exited;
      target.close().closeAllConnections();
      folder.remove();
    },
  };
}
