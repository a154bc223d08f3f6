/** A machine that runs a recipe. A trial can pause or kill it before any step that leaves the machine. */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import pg from "pg";
import { type Onceward, openOnceward } from "../../../clients/typescript/src/index.ts";
import type { Harness } from "../../conformance/harness.ts";
import { MINUTE } from "../../support/commands.ts";
import { DATABASE } from "../../support/database.ts";
import { freshFolder, type Served, serveStore } from "../../support/sidecar.ts";

const SOCKET = ".s.PGSQL.5432";
/** The store calls that are steps. */
const STEPS = new Set(["begin", "beginMany", "complete", "completeMany", "release", "checkpoint", "add"]);

/** The steps are SQL statements, calls to the host's sidecar, and whatever calls `step`, such as a provider. */
export class Host {
  /** The names of the steps so far. */
  readonly steps: string[] = [];
  /** Also holds the socket through which the host reaches PostgreSQL. */
  readonly folder = freshFolder();
  readonly pool = new pg.Pool({ host: this.folder.path, user: "test", database: DATABASE });
  readonly sidecar: Served;
  readonly onceward: Onceward;
  readonly #cleanups: (() => unknown)[] = [];
  #stop: { readonly step: number; reached(): void } | undefined;
  #pause: PromiseWithResolvers<void> | undefined;

  private constructor(sidecar: Served) {
    this.sidecar = sidecar;
    this.onceward = openOnceward({ address: sidecar.address, timeoutMs: MINUTE });
    // A killed host loses its connections.
    this.pool.on("error", () => {}).on("connect", (client) => client.on("error", () => {}));
  }

  static async start({ store, advance }: Harness, databaseFolder: string): Promise<Host> {
    // Each store call takes a millisecond of the simulated clock.
    const gate = (name: string) =>
      STEPS.has(name) ? host.step(name).then(() => advance(1)) : name === "renew" && host.#pause?.promise;
    const inbox = Object.create(store.inbox, { open: { value: async () => gated(await store.inbox.open(), gate) } });
    const host: Host = new Host(await serveStore(gated(store, gate, { inbox })));
    const relay = createServer((client) => host.#relay(client, connect(join(databaseFolder, SOCKET))));
    await once(relay.listen(join(host.folder.path, SOCKET)), "listening");
    host.onKill(() => relay.close());
    return host;
  }

  /** Resolves when the host may take the step, and never once it is killed. */
  async step(name: string): Promise<void> {
    if (this.steps.push(name) === this.#stop?.step) {
      this.#pause ??= Promise.withResolvers();
      this.#stop.reached();
    }
    await this.#pause?.promise;
  }

  /** Resolves when the host has paused before this step, counted from 1. */
  pauseBefore(step: number): Promise<void> {
    return new Promise((reached) => {
      this.#stop = { step, reached };
    });
  }

  resume(): void {
    this.#stop = undefined;
    this.#pause?.resolve();
    this.#pause = undefined;
  }

  onKill(cleanup: () => unknown): void {
    this.#cleanups.push(cleanup);
  }

  /** Nothing of the host gets out from now on, and PostgreSQL rolls its transactions back. Safe to call twice. */
  async kill(): Promise<void> {
    this.#pause = Promise.withResolvers();
    const cleanups = this.#cleanups.splice(0);
    if (cleanups.length === 0) return;
    await Promise.all(cleanups.map((cleanup) => cleanup()));
    this.onceward.close();
    await this.sidecar.stop();
    await this.sidecar.deps.indexer.close();
    this.folder.remove();
  }

  /** Forwards PostgreSQL's protocol. A statement starts with the message Query or Parse. */
  async #relay(client: Socket, server: Socket): Promise<void> {
    const close = () => [client, server].map((socket) => socket.destroy());
    for (const socket of [client, server]) socket.on("error", close).on("close", close);
    this.onKill(close);
    server.pipe(client);
    let [unsent, typeBytes] = [Buffer.alloc(0), 0]; // the startup message has no type
    try {
      for await (const chunk of client) {
        unsent = Buffer.concat([unsent, chunk]);
        while (unsent.length >= 5 && unsent.length >= typeBytes + unsent.readInt32BE(typeBytes)) {
          const message = unsent.subarray(0, typeBytes + unsent.readInt32BE(typeBytes));
          const [, sql] = /^[QP].{4}\0?([^\0]{0,40})/s.exec(message.toString("latin1")) ?? [];
          if (sql !== undefined) await this.step(sql);
          server.write(message);
          [unsent, typeBytes] = [unsent.subarray(message.length), 1];
        }
      }
    } catch {
      close();
    }
  }
}

/** Delays each method of the target until the promise that `gate` returns for it, if any, has resolved. */
function gated<Target extends object>(target: Target, gate: (name: string) => unknown, replaced: object = {}): Target {
  return new Proxy(target, {
    get(_, name) {
      const value = Reflect.get(Object.hasOwn(replaced, name) ? replaced : target, name);
      if (typeof value !== "function") return value;
      return (...args: unknown[]) => {
        const passed = gate(String(name));
        return passed instanceof Promise ? passed.then(() => value.apply(target, args)) : value.apply(target, args);
      };
    },
  });
}
