/** With settings that 0.8.0 had, a target gets the same request as from that release. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { onceward } from "../../cli/process.ts";
import { ROOT, treeOf } from "../../contract/tree.ts";
import { authority } from "../../support/certificates.ts";
import { killAll, startProcess } from "../../support/sidecar.ts";
import { event, eventually, openReceiver, PATH, post, prepareSidecar } from "./lab.ts";

afterAll(killAll);

const tree = treeOf({ commit: "3b15bbf7" });
/** These have the time, or the sidecar's version. */
const VARYING = /(?<=^(webhook-(timestamp|signature)|onceward-fencing-token): ).*|(?<=onceward\/).*/gim;

it.skipIf(tree === undefined)("a webhook and a topic's event reach each kind of target unchanged", async (context) => {
  const ca = authority("CA");
  const audit = await openReceiver(context, ca.issue("localhost"));
  const { environment, write, upstream, folder } = await prepareSidecar(context, undefined, { env: { KEY: "k3y" } });
  writeFileSync(join(folder, "ca.pem"), ca.certificate);
  const headers = { "X-Api-Key": "env:KEY", "X-GitHub-Own-Zone": "env:KEY" };
  const target = (name: string) => ({ url: `${audit.url}/${name}?a=1`, ca: join(folder, "ca.pem"), headers });
  const targets = {
    upstream: { headers },
    standard: { ...target("standard"), secrets: "env:FIRST" },
    none: { ...target("none"), sign: "none" },
    sender: { ...target("sender"), sign: "sender" },
  };
  const topics = [{ name: "orders", targets: ["standard", "none"] }];
  const requests: string[] = [];
  for (const receiver of [audit, upstream]) {
    receiver.respond = ({ method, url, body }, { req: { rawHeaders } }) => {
      const lines = rawHeaders.map((text, n) => (n % 2 === 0 ? `${text}: ` : `${text}\n`)).join("");
      return requests.push(`${method} ${url}\n${lines.replace(VARYING, "")}\n${body}`) && 200;
    };
  }
  const sent = event("a", {}, { "x-github-own-zone": "1", "x-github-own_zone": "2" });
  const requestsOf = async (root: string, store: string) => {
    write({
      webhook: { targets: Object.keys(targets) },
      targets,
      file: { topics, store: `embedded:${folder}/${store}` },
    });
    const sidecar = await startProcess(environment, [process.execPath, join(root, "src/main.ts"), "serve"]);
    expect((await post(sidecar.ready.http, sent, `${PATH}?b=2`)).status).toBe(200);
    await onceward(["inbox", "enqueue", "orders", "e1", "--body", "{}", "--address", sidecar.ready.listen]);
    await eventually(() => requests.length === 6);
    sidecar.signal("SIGKILL");
    return requests
      .splice(0)
      .map((text) => text.replace(sidecar.ready.http, "the proxy"))
      .sort();
  };
  const released = await requestsOf(tree?.path ?? "", "released");
  expect(await requestsOf(ROOT, "current")).toEqual(released);
});
