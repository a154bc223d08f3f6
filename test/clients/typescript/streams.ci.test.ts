import { existsSync } from "node:fs";
import { afterAll, expect, it } from "vitest";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { SECOND } from "../../support/commands.ts";
import { gated } from "../../support/interposed.ts";
import { openReference } from "../../support/reference-store.ts";
import { freshFolder, serveStore } from "../../support/sidecar.ts";
import { anAddress, openLab, started } from "./lab.ts";

const folder = freshFolder();
afterAll(() => folder.remove());

it("a sidecar that stops answers what it was asked, while the next one is asked what comes", async () => {
  const socket = `${folder.path}/sidecar.sock`;
  const { store } = await openReference();
  const slow = gated(store, "completeMany");
  const stopping = await serveStore(slow.store, { listen: `unix:${socket}` });
  const client = openOnceward({ address: `unix:${socket}` });
  const address = anAddress();
  const { token } = await started(client, address);
  const completing = client.complete(address, { kind: "succeeded", token, timeoutMs: 60 * SECOND });
  await expect.poll(() => slow.gate.held).toBe(1);
  const stopped = stopping.stop(60 * SECOND);
  await expect.poll(() => existsSync(socket)).toBe(false);
  const next = await serveStore(store, { listen: `unix:${socket}` });
  // What is sent before the sidecar's word that it stops has come may wait for its end.
  const begin = () => client.begin(anAddress(), { timeoutMs: 500 }).then(({ kind }) => kind, String);
  await expect.poll(begin, { timeout: 20_000 }).toBe("started");
  expect(slow.gate.held).toBe(1);
  slow.gate.open();
  expect(await completing).toMatchObject({ kind: "stored" });
  await stopped;
  client.close();
  await next.stop();
});

it("a stream without a word for ten seconds is given up, and its calls are sent on another", async () => {
  const lab = await openLab();
  lab.relay.fate = () => (lab.relay.asked.length === 1 ? "hold" : "pass");
  expect(await started(lab.client, anAddress(), { timeoutMs: 60 * SECOND })).toMatchObject({ resumed: false });
  expect(lab.relay.seen()).toEqual(["BeginBatch 1", "BeginBatch 1"]);
  await lab.stop();
});
