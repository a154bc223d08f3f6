import { afterAll, expect, it } from "vitest";
import { type Onceward, openOnceward } from "../../../clients/typescript/src/index.ts";
import { SECOND } from "../../support/commands.ts";
import { freshFolder, killAll, startProcess } from "../../support/sidecar.ts";

/** Nothing is over before the slowest machine has restarted its sidecar. */
const OPTIONS = { waitMs: 30 * SECOND, leaseMs: 600 * SECOND };

const folder = freshFolder();
afterAll(async () => {
  await killAll();
  folder.remove();
});

it("effects run once each, and nobody learns of it, while their sidecar is killed and stopped", async () => {
  const listen = `unix:${folder.path}/sidecar.sock`;
  const env = { ONCEWARD_LISTEN: listen, ONCEWARD_STORE: `embedded:${folder.path}/store` };
  const ran = new Map<string, string[]>();
  const told = new Map<string, Set<string>>();
  let over = false;
  const work = async (client: Onceward, line: number) => {
    for (let n = 0; !over; n++) {
      const key = `${line}-${n}`;
      const { result } = await client.run({ operation: "charge", key }, OPTIONS, ({ token }) => {
        ran.set(key, [...(ran.get(key) ?? []), String(token)]);
        return { body: String(token) };
      });
      told.set(key, (told.get(key) ?? new Set()).add(result.body.toString()));
    }
  };
  let sidecar = await startProcess(env);
  const clients = [1, 2].map(() => openOnceward({ address: listen, timeoutMs: 60 * SECOND }));
  // Every key is wanted by both.
  const working = Promise.all(clients.flatMap((client) => Array.from({ length: 8 }, (_, line) => work(client, line))));
  for (const signal of ["SIGKILL", "SIGTERM", "SIGKILL", "SIGTERM"] as const) {
    const before = told.size;
    await expect.poll(() => told.size, { timeout: 20_000 }).toBeGreaterThan(before + 100);
    sidecar.signal(signal);
    await sidecar.exited;
    sidecar = await startProcess(env);
  }
  over = true;
  await working;
  for (const client of clients) client.close();
  expect([...ran.values()].filter(({ length }) => length !== 1)).toEqual([]);
  expect(new Map([...told].map(([key, tokens]) => [key, [...tokens]]))).toEqual(ran);
}, 120_000);
