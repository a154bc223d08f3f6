/** A loopback port that forwards to another one. It keeps its address when its target restarts, and can be cut. */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { reservePort } from "../../support/ports.ts";

export class Link {
  port = 0;
  /** The number of connections on which a response was dropped. */
  dropped = 0;
  /** Where new connections lead: a loopback port, or the path of a Unix socket. */
  target: number | string = 0;
  /** If it returns true for a request, the connection is cut when the response arrives. */
  losesResponseTo: ((request: Buffer) => boolean) | undefined;
  #isDropping = false;
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer({ noDelay: true }, (near) => this.#forward(near));

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  async open(target: number | string): Promise<this> {
    this.target = target;
    this.port ||= await reservePort();
    await once(this.#server.listen(this.port, "127.0.0.1"), "listening");
    return this;
  }

  /** Refuses connections until the next {@link open}, as the port of a dead process does. */
  close(): void {
    this.#server.close();
    this.cut();
  }

  /** Until {@link cut}, requests still arrive but their responses do not. */
  dropResponses(): void {
    this.#isDropping = true;
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#isDropping = false;
  }

  #forward(near: Socket): void {
    const { target } = this;
    const far =
      typeof target === "string" ? connect(target) : connect({ host: "127.0.0.1", port: target, noDelay: true });
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      this.#sockets.add(from);
      from.on("error", () => to.destroy());
      from.on("close", () => {
        this.#sockets.delete(from);
        to.destroySoon();
      });
    }
    let [hasDropped, losesResponse] = [false, false];
    near.on("data", (data: Buffer) => (losesResponse ||= this.losesResponseTo?.(data) ?? false)).pipe(far);
    far.on("data", (data) => {
      if (losesResponse) near.destroy();
      else if (!this.#isDropping) near.write(data);
      else if (!hasDropped) this.dropped++;
      hasDropped = this.#isDropping;
    });
  }
}
