import { afterAll, beforeAll, expect, it } from "vitest";
import { openRelay } from "../clients/typescript/relay.ts";
import { endLease } from "../support/end-lease.ts";
import { freshFolder, killAll, spawnSidecar, startProcess } from "../support/sidecar.ts";

const folder = freshFolder();
let sidecar: string;
let relay: Awaited<ReturnType<typeof openRelay>>;
beforeAll(async () => {
  const store = `embedded:${folder.path}/store`;
  const { ready } = await startProcess({ ONCEWARD_STORE: store, ONCEWARD_LEASE: "10m" });
  sidecar = ready.listen;
  relay = await openRelay(ready.listen);
});
afterAll(async () => {
  relay?.close();
  await killAll();
  folder.remove();
});

/** Starts the endpoint; `charge` resolves to its answer, which it gives once it has one. */
async function startEndpoint() {
  const env = { ONCEWARD_ADDRESS: relay.address, BANK: `${folder.path}/bank.db`, PORT: "0" };
  const endpoint = spawnSidecar(env, [process.execPath, "examples/typescript/charge.ts"]);
  await expect.poll(endpoint.stdout, { timeout: 60_000 }).toMatch(/\n/);
  const { port } = JSON.parse(endpoint.stdout()).listening;
  const ask = (payment: string, signal: AbortSignal | null = null) =>
    fetch(`http://127.0.0.1:${port}/payments/${payment}`, { method: "POST", signal });
  return { ...endpoint, ask, charge: async (payment: string) => (await ask(payment)).json() };
}

/** Resolves once a payment has happened and is not yet recorded. */
async function untilCharged(): Promise<void> {
  await expect.poll(() => relay.held.length, { timeout: 60_000 }).toBe(1);
  relay.fate = () => "pass";
}

it("charges a payment once: after a double click, a lost answer and a crash", async () => {
  const first = await startEndpoint();
  const receipt = { payment: "1", left: 900 };
  expect(await Promise.all([first.charge("1"), first.charge("1")])).toEqual([receipt, receipt]);

  const holding = ({ rpc }: { readonly rpc: string }) => (rpc === "CompleteBatch" ? "hold" : "pass");
  relay.fate = holding;
  const leaving = new AbortController();
  const left = first.ask("2", leaving.signal).catch(() => "no answer");
  await untilCharged();
  leaving.abort();
  expect(await left).toBe("no answer");
  relay.held.pop()?.();
  expect(await first.charge("2")).toEqual({ payment: "2", left: 800 });

  relay.fate = holding;
  const lost = first.ask("3").catch(() => "no answer");
  await untilCharged();
  first.signal("SIGKILL");
  expect(await lost).toBe("no answer");
  await endLease(sidecar, { operation: "charge", key: "3" });
  const second = await startEndpoint();
  expect(await second.charge("3")).toEqual({ payment: "3", left: 700 });
  expect(await second.charge("4")).toEqual({ payment: "4", left: 600 });
});
