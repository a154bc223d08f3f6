import { status } from "@grpc/grpc-js";
import { afterEach, expect, it } from "vitest";
import { refusalOf } from "../support/grpc.ts";
import { sidecars } from "../support/traced.ts";
import { fresh } from "../support/wire.ts";

const { start, close } = sidecars();
afterEach(close);

/** Reports on stderr when a package that parses .proto files is loaded. */
const SPY = `data:text/javascript,${encodeURIComponent(
  `import { registerHooks } from "node:module";
   registerHooks({ resolve(name, context, next) {
     const reads = /^(protobufjs|@grpc\\/(proto-loader|reflection)|grpc-health-check)$/;
     if (reads.test(name)) console.error("LOADED " + name);
     return next(name, context);
   } });`,
)}`;
const MAIN = new URL("../../src/main.ts", import.meta.url).pathname;

it("serving calls does not load a .proto parser, because loading it would block other calls", async () => {
  const { sidecar, client } = await start({}, "embedded", [process.execPath, "--import", SPY, MAIN, "serve"]);
  const address = fresh();
  const { attempt } = await client.begin({ address });
  await client.complete({ address, fencingToken: attempt?.fencingToken ?? 0, kind: "SUCCEEDED" });
  expect(await client.begin({ address })).toMatchObject({ outcome: "REPLAY" });
  expect(await refusalOf(client.begin({ address: { key: "" } }))).toMatchObject({ code: "INVALID_ARGUMENT" });
  const { items } = await client.beginBatch({ items: [{ address: fresh() }, { address: { key: "" } }] });
  expect(items.map(({ error }) => error?.code)).toEqual([undefined, status.INVALID_ARGUMENT]);
  expect(await client.acquire({ resource: "report" })).toMatchObject({ outcome: "ACQUIRED" });
  expect(await client.getSequence({ stream: "orders" })).toMatchObject({ found: false });
  expect(await client.getServerInfo({})).toMatchObject({ storeKind: "embedded" });
  // The bytes 8, 1 encode the status SERVING.
  expect([...(await client.raw("/grpc.health.v1.Health/Check", Buffer.alloc(0)))]).toEqual([8, 1]);
  expect(sidecar.stderr()).toBe("");
});
