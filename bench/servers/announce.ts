import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tuneV8 } from "../../src/app/v8-tuning.ts";

/** Prints the address for the benchmark, and tunes V8 as a sidecar does once it is ready. */
function announce(port: number): void {
  process.stdout.write(`${JSON.stringify({ listen: `127.0.0.1:${port}` })}\n`);
  tuneV8("redis");
}

export function listenAndAnnounce(server: Server): void {
  server.listen(0, "127.0.0.1", () => announce((server.address() as AddressInfo).port));
}
