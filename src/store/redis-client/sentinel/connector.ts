import { createConnection, Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { AbstractConnector } from "ioredis";
import { Refusal } from "../refusal.ts";
import type { Discovery, RedisEndpoint } from "../url.ts";

/** How long a closing connection may wait for the server, which may be frozen, ms. */
const DISCONNECT_MS = 100;

interface Master {
  find(): Promise<RedisEndpoint | Refusal>;
  onChange(listener: () => void): void;
}

/**
 * Returns a class for the driver's `Connector` option. It asks for the master at each connection, and drops the
 * connection as soon as another server is the master: the old one accepts writes for about 10 s more, and loses them.
 */
export function connectorFor(master: Master): Discovery["Connector"] {
  return class extends AbstractConnector {
    readonly #options: RedisEndpoint["options"];
    #socket: Socket | undefined;

    constructor(options: unknown) {
      super(DISCONNECT_MS);
      this.#options = options as RedisEndpoint["options"]; // the driver passes its own options
      master.onChange(() => this.#socket?.destroy());
    }

    /** A failure is returned as a closed socket, because the driver stops reconnecting if this rejects. */
    async connect(): Promise<Socket> {
      this.connecting = true;
      const found = await master.find();
      const isUsable = this.connecting && !(found instanceof Refusal);
      const socket = isUsable ? this.#open(found) : new Socket().destroy();
      if (found instanceof Refusal) this.firstError = found;
      socket.once("error", (error) => {
        this.firstError = error;
      });
      this.#socket = socket;
      this.stream = socket;
      return socket;
    }

    #open({ options: { host = "", port = 0, tls } }: RedisEndpoint): Socket {
      if (tls === undefined) return createConnection({ host, port });
      return connectTls({ host, port, ...tls, secureContext: this.#options.tls?.secureContext });
    }
  };
}
