/** NATS with JetStream, private: its own folder, a port that it picks itself, stopped by its pid. */

import { toolPath } from "./database.ts";
import { eventually } from "./eventually.ts";
import { freshFolder, spawnSidecar } from "./sidecar.ts";

const START_MS_MAX = 30_000;
/** What it says once it listens. */
const LISTENING = /client connections on (\S+)/;

export interface RunningNats {
  /** For any client of NATS. */
  readonly url: string;
  stop(): Promise<void>;
}

/** Resolves once it serves. */
export async function startNats(): Promise<RunningNats> {
  const folder = freshFolder();
  const where = ["--addr", "127.0.0.1", "--port", "-1", "--jetstream", "--store_dir", folder.path];
  const server = spawnSidecar({}, [toolPath("nats-server"), ...where]);
  const stop = async () => {
    server.signal("SIGKILL");
    await server.exited;
    folder.remove();
  };
  const addressOf = () => {
    const address = LISTENING.exec(server.stderr())?.[1];
    if (address === undefined) throw new Error(`nats-server does not listen: ${server.stderr()}`);
    return address;
  };
  try {
    return { url: `nats://${await eventually(addressOf, { timeout: START_MS_MAX })}`, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}
