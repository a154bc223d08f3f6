/** The four clients, with their defaults, while their sidecar's host vanishes or is replaced. */
import { type AddressInfo, connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { GO_MS_MAX } from "../clients/go/go.ts";
import { MINUTE } from "../support/commands.ts";
import { openReference } from "../support/reference-store.ts";
import { serveStore } from "../support/sidecar.ts";
import { type Caller, callerCommand, LANGUAGES, startCaller } from "./callers.ts";
import { HAS_NAMESPACES, NEEDS_NAMESPACES, Network } from "./network.ts";

// The name server answers no TXT query, so these tests also show that no client waits for one.
describe.runIf(HAS_NAMESPACES)(NEEDS_NAMESPACES, { timeout: 4 * MINUTE }, () => {
  let network: Network;
  let store: Awaited<ReturnType<typeof openReference>>["store"];
  const callers = new Map<string, Caller>();
  const closing: (() => unknown)[] = [];
  let adding: Promise<unknown> = Promise.resolve();
  /** The system picks it on the first host. The others are new, so it is free there too. */
  let port = 0;

  beforeAll(async () => {
    network = await Network.start();
    ({ store } = await openReference());
    const host = await network.addHost();
    for (const language of LANGUAGES) {
      callers.set(language, startCaller(host.command(...(await callerCommand(language, network.folder.path)))));
    }
  }, GO_MS_MAX);
  afterAll(async () => {
    for (const caller of callers.values()) caller.stop();
    for (const close of closing) await close();
    network.stop();
  });

  /** A host whose port leads to a sidecar in this process. All sidecars share one store. */
  async function startSidecar(name?: string) {
    const added = adding.then(async () => {
      const host = await network.addHost();
      const server = await host.listen(port);
      ({ port } = server.address() as AddressInfo);
      return { host, server };
    });
    adding = added;
    const { host, server } = await added;
    const path = `${network.folder.path}/${host.pid}.sock`;
    const sidecar = await serveStore(store, { listen: `unix:${path}` });
    const sockets = new Set<Socket>();
    const state = { isSilent: false };
    server.on("connection", (near) => {
      const far = connect(path);
      for (const [from, to] of [
        [near, far],
        [far, near],
      ] as const) {
        sockets.add(from.on("error", () => {}));
        if (state.isSilent) from.resume();
        else from.pipe(to);
      }
    });
    closing.push(() => {
      server.close();
      for (const socket of sockets) socket.destroy();
      return sidecar.stop();
    });
    if (name !== undefined) network.names.addresses.set(name, host.address);
    return {
      host,
      /** Keeps acknowledging, but forwards nothing more on the open connections, and on those that open meanwhile. */
      async silence(forMs: number) {
        for (const socket of sockets) socket.unpipe().resume();
        state.isSilent = true;
        await sleep(forMs);
        state.isSilent = false;
      },
      stop() {
        server.close();
        return sidecar.stop(1500);
      },
    };
  }

  /** Calls `name` with a new key every second, until a call succeeds. Checks the ledger, and returns when that was. */
  async function untilServed(language: string, name: string, phase: string): Promise<number> {
    const caller = callers.get(language) ?? expect.unreachable();
    const prefix = `${name}/${language}/${phase}-`;
    const served: string[] = [];
    const calls: Promise<string>[] = [];
    const charge = async (key: string) => {
      const outcome = await caller.charge(`${name}:${port}`, key);
      if (outcome === "ok") served.push(key);
      return outcome;
    };
    while (served.length === 0 && calls.length < 100) {
      calls.push(charge(prefix + calls.length));
      await sleep(1000);
    }
    const servedAt = performance.now();
    expect(await Promise.all(calls), language).toContain("ok");
    expect(caller.ran.filter((key) => key.startsWith(prefix)).sort(), language).toEqual(served.sort());
    return servedAt;
  }

  const inEachLanguage = <T>(work: (language: string) => Promise<T>) => Promise.all(LANGUAGES.map(work));

  /** `disturb` resolves when a healthy sidecar is reachable under the name. */
  async function expectRecovery(name: string, disturb: () => Promise<unknown>) {
    await inEachLanguage((language) => untilServed(language, name, "before"));
    const reachable = disturb().then(() => performance.now());
    await inEachLanguage(async (language) => {
      const servedAt = await untilServed(language, name, "after");
      expect(servedAt - (await reachable), language).toBeLessThan(MINUTE);
    });
  }

  it.concurrent("a client follows the name of a host that has vanished to its replacement", async () => {
    const [first, second] = [await startSidecar("moved.test"), await startSidecar()];
    await expectRecovery("moved.test", async () => {
      network.unplug(first.host);
      network.names.addresses.set("moved.test", second.host.address);
    });
  });

  it.concurrent("a client leaves a relay's connections that acknowledge but forward nothing", async () => {
    const relay = await startSidecar("relay.test");
    // By then, each client has opened a new connection, which hangs too.
    await expectRecovery("relay.test", () => relay.silence(35_000));
  });

  it.concurrent("no call fails in a graceful rollout behind a name, in TypeScript and Python", async () => {
    const [first, second] = [await startSidecar("rollout.test"), await startSidecar()];
    const languages = ["TypeScript", "Python"];
    await Promise.all(languages.map((language) => untilServed(language, "rollout.test", "before")));
    network.names.addresses.set("rollout.test", second.host.address);
    await first.stop();
    for (const language of languages) {
      expect(await callers.get(language)?.charge(`rollout.test:${port}`, `rollout/${language}`)).toBe("ok");
    }
  });

  it.runIf(LANGUAGES.includes("Java")).concurrent("Java follows a name when its 30 s cache expires", async () => {
    const [first, second] = [await startSidecar("cached.test"), await startSidecar()];
    await untilServed("Java", "cached.test", "before");
    network.names.addresses.set("cached.test", second.host.address);
    await first.stop();
    const stoppedAt = performance.now();
    // A restart of the channel after 20 s would keep the old address until the next restart, after 40 s.
    expect((await untilServed("Java", "cached.test", "after")) - stoppedAt).toBeLessThan(40_000);
  });
});
