/** A private network with sidecars and applications, which are stopped when the test ends. */
import { writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { TestContext } from "vitest";
import { openOnceward } from "../../clients/typescript/src/index.ts";
import { MAIN } from "../support/program.ts";
import { startProcess } from "../support/sidecar.ts";
import { SENDER_SECRETS } from "../support/webhook-senders.ts";
import { type Host, Network } from "./network.ts";

export const WITHIN_A_MINUTE = { timeout: 60_000, interval: 250 };

export async function openLab({ onTestFinished }: TestContext) {
  const network = await Network.start();
  onTestFinished(() => network.stop());
  const pathOf = (host: Host, name: string) => join(network.folder.path, `${host.pid}-${name}`);
  const serve = (host: Host) => host.command(process.execPath, MAIN, "serve");
  return {
    network,
    serve,
    pathOf,
    /** Unix sockets are reachable from every namespace. */
    async startSidecar(host: Host, env: Record<string, string>, file: object) {
      writeFileSync(pathOf(host, "settings.yaml"), JSON.stringify(file));
      const address = `unix:${pathOf(host, "grpc.sock")}`;
      const all = {
        ONCEWARD_STORE: `embedded:${pathOf(host, "store")}`,
        ONCEWARD_LISTEN: address,
        ONCEWARD_CONFIG: pathOf(host, "settings.yaml"),
        SECRET: SENDER_SECRETS.standard,
        ...env,
      };
      const sidecar = await startProcess(all, serve(host));
      const client = openOnceward({ address });
      onTestFinished(() => {
        client.close();
        sidecar.signal("SIGKILL");
      });
      return { client, sidecar };
    },
    /** An application that adds the start of each request's body to `ledger`. Returns its port. */
    async startApplication(
      host: Host,
      ledger: string[],
      port = 0,
      respond = (response: ServerResponse): unknown => response.end(),
    ) {
      const application = createServer(async (incoming, response) => {
        ledger.push((await text(incoming)).slice(0, 20).trim());
        respond(response);
      });
      const server = (await host.listen(port)).on("connection", (socket) => application.emit("connection", socket));
      onTestFinished(() => void server.close());
      return (server.address() as AddressInfo).port;
    },
  };
}

export const targetAt = (host: string, port: number) => ({ url: `http://${host}:${port}/`, secrets: "env:SECRET" });
