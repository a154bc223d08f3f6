/** A loopback port that forwards to another one. It keeps its address when its target restarts, and can be cut. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

export class Link {
  port = 0;
  /** The number of connections on which a response was dropped. */
  dropped = 0;
  #target = 0;
  #isDropping = false;
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer({ noDelay: true }, (near) => this.#forward(near));

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  async open(target: number): Promise<this> {
    this.#target = target;
    await once(this.#server.listen(this.port, "127.0.0.1"), "listening");
    this.port = (this.#server.address() as AddressInfo).port; // it listens on TCP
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
    const far = connect({ host: "127.0.0.1", port: this.#target, noDelay: true });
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
    let hasDropped = false;
    near.pipe(far);
    far.on("data", (data) => {
      if (!this.#isDropping) near.write(data);
      else if (!hasDropped) this.dropped++;
      hasDropped = this.#isDropping;
    });
  }
}
