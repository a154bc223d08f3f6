import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

/** An HTTP target that must receive each expected event exactly once. An event is a JSON object with a numeric `id`. */
export class Target implements Disposable {
  readonly #pending = new Set<number>();
  /** While it is set, it gets the `performance.now()` of each arrival, by id. */
  arrivals: Map<number, number> | undefined;
  #nextId = 0;
  #unexpected: number | undefined;
  readonly #server = createServer({ keepAliveTimeout: 0 }, (incoming, response) => {
    let text = "";
    incoming.setEncoding("utf8").on("data", (piece: string) => {
      text += piece;
    });
    incoming.on("end", () => {
      const { id } = JSON.parse(text);
      if (!this.#pending.delete(id)) this.#unexpected = id;
      this.arrivals?.set(id, performance.now());
      response.end();
    });
  });

  /** Returns its URL. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/`; // it listens on a port
  }

  /** Returns the first of `count` new, consecutive ids. */
  expect(count: number): number {
    for (let n = 0; n < count; n++) this.#pending.add(this.#nextId++);
    return this.#nextId - count;
  }

  /** The number of events that have not arrived. Throws if any has arrived twice. */
  missing(): number {
    if (this.#unexpected !== undefined) throw new Error(`event ${this.#unexpected} arrived twice, or was never sent`);
    return this.#pending.size;
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections();
  }
}
