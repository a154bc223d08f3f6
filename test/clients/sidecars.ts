/** The sidecars that the Go and Python test programs call: an open one with an inbox, and three with TLS. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type SecuredSidecar, startSecured, TOKENS } from "../support/secured.ts";
import { freshFolder, startProcess } from "../support/sidecar.ts";

/** Accepts deliveries at `/`, and lists them as "CONTENT-TYPE BODY" for a GET. Every other path is unavailable. */
async function startTarget() {
  const deliveries: string[] = [];
  const server = createServer(async (request, response) => {
    if (request.url !== "/") response.statusCode = 503;
    else if (request.method === "POST") deliveries.push(`${request.headers["content-type"]} ${await text(request)}`);
    response.end(request.method === "GET" ? JSON.stringify(deliveries) : "");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` };
}

const inboxSettings = (url: string) => ({
  topics: [
    { name: "orders", namespace: "default", targets: ["up"] },
    { name: "prices", targets: ["up"], order: "next", namespace: "payments" },
    { name: "full", targets: ["down"], inbox: { backlog_entries: 1 } },
  ],
  targets: { up: { url, sign: "none" }, down: { url: `${url}down`, sign: "none" } },
});

/** `env` has ONCEWARD_ADDRESS, the target's URL in TEST_TARGET, and the TLS sidecars as JSON in TEST_SECURED. */
export async function startSidecars() {
  const [folder, target] = [freshFolder(), await startTarget()];
  const settings = join(folder.path, "settings.yaml");
  writeFileSync(settings, JSON.stringify(inboxSettings(target.url)));
  const [open, good, expired, wrongName] = await Promise.all([
    startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store`, ONCEWARD_CONFIG: settings }),
    startSecured(),
    startSecured({ server: "expired" }),
    startSecured({ server: "wrongName" }),
  ]);
  const endpointOf = ({ address, files }: SecuredSidecar) => ({ address, ca: files.ca });
  const { foreignCa, access, client } = good.files;
  const secured = {
    ...{ ...endpointOf(good), foreignCa, access, client, tokens: TOKENS },
    ...{ expired: endpointOf(expired), wrongName: endpointOf(wrongName) },
  };
  return {
    env: { ONCEWARD_ADDRESS: open.ready.listen, TEST_TARGET: target.url, TEST_SECURED: JSON.stringify(secured) },
    async stop() {
      open.signal("SIGKILL");
      await Promise.all([open.exited, good.stop(), expired.stop(), wrongName.stop()]);
      target.server.close().closeAllConnections();
      folder.remove();
    },
  };
}
