/** Follows docs/reference/webhook-handler.md, with this repository's packages in place of its `npm install`. */
import { symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { DATABASE, startDatabase } from "../support/database.ts";
import { eventually } from "../support/eventually.ts";
import { reservePort } from "../support/ports.ts";
import { programFolder } from "../support/postgres-server.ts";
import { freshFolder } from "../support/sidecar.ts";
import { sendAs } from "../support/webhook-senders.ts";
import { blockOf, blocksOf, exampleOf, page, ROOT, run } from "./followed.ts";
import { followQuickStart } from "./quick-start.ts";
import { resendAll } from "./spellings.ts";

const folder = freshFolder();
const database = await startDatabase("postgres");
afterAll(() => database.stop().finally(folder.remove));

it("writes one row and one event for three webhooks, and shows why a fourth fails", { timeout: 180_000 }, async () => {
  const ports: Record<string, number> = {};
  for (const port of [3000, 3001, 8080]) ports[port] = await reservePort();
  const text = page("docs/reference/webhook-handler.md")
    .replace(/\b(300[01]|8080)\b/g, (port) => String(ports[port]))
    .replace(/server\.mjs|events\.log/g, (name) => join(folder.path, name))
    .replace('"@onceward/client"', JSON.stringify(join(ROOT, "clients/typescript/src/index.ts")));
  symlinkSync(join(ROOT, "node_modules"), join(folder.path, "node_modules"));
  writeFileSync(join(folder.path, "server.mjs"), exampleOf(text, "js"));
  const address = `unix:${folder.path}/grpc.sock`;
  const server = `postgres://test@${encodeURIComponent(database.place.path)}:5432`;
  const env = {
    PATH: [programFolder(), process.env.PATH].join(delimiter),
    DATABASE_URL: `${server}/shop`,
    ONCEWARD_LISTEN: address,
    ONCEWARD_ADDRESS: address,
  };
  const shell = (script: string) => run("bash", ["-c", script], env);
  const show = (event: string) => shell(`onceward inbox show /hooks/stripe ${event} --namespace billing`);

  await run("psql", [`${server}/${DATABASE}`, "-c", "CREATE DATABASE shop ENCODING UTF8 TEMPLATE template0"], env);
  await followQuickStart(text, "handler", env);
  for (const event of ["evt_1", "evt_2"]) {
    await eventually(async () => expect(await show(event)).toMatch(/upstream +SUCCEEDED/));
  }

  const send = blocksOf(text, "handler").at(-1)!;
  await shell(send.replace("evt_1 evt_1 evt_2", "evt_3").replace('"amount_paid":100', '"amount_paid":200'));
  await eventually(async () => expect(await show("evt_3")).toContain("already used for a different request"));
  expect(await show("evt_3")).not.toContain("<html");

  const paid = { id: "evt_1", type: "invoice.paid", data: { object: { id: "in_1", amount_paid: 100 } } };
  const signed = { body: JSON.stringify(paid), at: Math.floor(Date.now() / 1000) };
  const captured = sendAs("stripe", signed, "whsec_only_for_trying_it_out");
  const statuses = await resendAll(`127.0.0.1:${ports[8080]}`, "/hooks/stripe", captured);
  expect(statuses).toMatchObject({ "POST /Hooks/stripe": 200 });

  const result = blockOf(text, "result");
  await eventually(async () =>
    expect((await shell(result)).trimEnd().split("\n")).toEqual(result.match(/(?<=^# ).*/gm)),
  );
});
