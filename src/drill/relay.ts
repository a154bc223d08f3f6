/** TCP relays between the service and its dependencies. They find the steps without knowing any protocol. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { Transform } from "node:stream";
import { runAfter } from "../base/wait.ts";
import { FirstWords } from "./first-word.ts";
import { HttpRelay } from "./http-relay.ts";
import type { Dependency, Endpoint, Step } from "./plan.ts";

/** The service's request to the dependency, or the dependency's reply. */
export type Message = "request" | "reply";
/**
 * Called before a step's message is forwarded. On "withhold", the message is dropped and its connection is cut. A
 * promise stalls the message until it resolves.
 */
type StepListener = (step: Step, message: Message) => "forward" | "withhold" | Promise<void>;

export function portVariable(name: string): string {
  return `DRILL_PORT_${name.toUpperCase().replaceAll("-", "_")}`;
}

export class Relays {
  /** The port of each relay, for the service. */
  readonly env: Record<string, string> = {};
  readonly #servers: (Server | HttpRelay)[] = [];
  /** The addresses of the HTTP relays, by dependency. */
  readonly #intercepted = new Map<string, Endpoint>();
  readonly #sockets = new Set<Socket>();
  readonly #replies = new Map<string, number>();
  #listener: StepListener | undefined;
  #delayMs = 0;

  async open(dependency: Dependency): Promise<void> {
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => this.#relay(socket, dependency));
    this.#servers.push(server);
    await once(server.listen(0, "127.0.0.1"), "listening");
    // A server that listens on TCP has such an address.
    this.env[portVariable(dependency.name)] = String((server.address() as AddressInfo).port);
  }

  /** Leads the dependency's new connections through an HTTP relay. */
  async interceptHttp(dependency: Dependency): Promise<HttpRelay> {
    const relay = new HttpRelay(dependency);
    this.#servers.push(relay);
    this.#intercepted.set(dependency.name, await relay.listen());
    return relay;
  }

  /** How many connections the service has open. */
  get connections(): number {
    return this.#sockets.size / 2;
  }

  /** Numbers the replies from 1 again. Without a listener, everything is forwarded. */
  watch(listener?: StepListener): void {
    this.#replies.clear();
    this.#listener = listener;
  }

  /** Delays everything that the service sends, until {@link cutAll}. */
  delayRequests(ms: number): void {
    this.#delayMs = ms;
  }

  /** Cuts every connection, and drops what is delayed. */
  cutAll(): void {
    this.#delayMs = 0;
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    for (const server of this.#servers) server.close();
    this.cutAll();
  }

  #relay(service: Socket, { name, ...endpoint }: Dependency): void {
    const { host, port } = this.#intercepted.get(name) ?? endpoint;
    const dependency = connect({ host, port, allowHalfOpen: true, noDelay: true });
    let isReplyDue = false;
    const cut = () => {
      service.destroy();
      dependency.destroy();
    };
    const words = new FirstWords();
    let word: string | undefined;
    let follows = 0;
    let opensConnection = true;
    const nextStep = (): Step => ({
      dependency: name,
      reply: (this.#replies.get(name) ?? 0) + 1,
      follows,
      word,
      isHttp: words.isHttp && word !== undefined && word !== "CONNECT",
      opensConnection,
    });
    const pass = (step: Step, message: Message, forward: () => void) => {
      const action = this.#listener?.(step, message) ?? "forward";
      if (action === "forward") forward();
      else if (action === "withhold") cut();
      else void action.then(forward);
    };
    const requests = new Transform({
      transform: (chunk: Buffer, _encoding, done) => {
        const forward = () => {
          isReplyDue = true;
          if (this.#delayMs === 0) done(null, chunk);
          else runAfter(this.#delayMs, () => done(null, chunk));
        };
        if (isReplyDue) return forward();
        word = words.of(chunk);
        follows = this.#replies.get(name) ?? 0;
        pass(nextStep(), "request", forward);
      },
    });
    const replies = new Transform({
      transform: (chunk: Buffer, _encoding, done) => {
        if (!isReplyDue) return done(null, chunk);
        isReplyDue = false;
        const step = nextStep();
        opensConnection = false;
        this.#replies.set(name, step.reply);
        pass(step, "reply", () => done(null, chunk));
      },
    });
    for (const socket of [service, dependency]) {
      this.#sockets.add(socket);
      socket.on("error", cut).on("close", () => this.#sockets.delete(socket));
    }
    service.pipe(requests).pipe(dependency).pipe(replies).pipe(service);
  }
}

/** Opens and closes a connection. Returns why that failed, or undefined if it worked. */
export function whyUnreachable({ host, port }: Endpoint, timeout: number, signal: AbortSignal) {
  return new Promise<string | undefined>((resolve) => {
    const socket = connect({ host, port, timeout });
    const onAbort = () => end("interrupted");
    const end = (reason?: string) => {
      signal.removeEventListener("abort", onAbort);
      socket.destroy();
      resolve(reason);
    };
    signal.addEventListener("abort", onAbort);
    socket.on("connect", end).on("timeout", () => end("timeout"));
    socket.on("error", (error: NodeJS.ErrnoException) => end(error.code ?? error.message));
  });
}
