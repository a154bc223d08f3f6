import { gzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { guardedService } from "../../support/guarded.ts";
import { encode, exchange, message } from "../raw-http.ts";

const KIB = 1024;

it.each([
  { size: 256 * KIB, reordered: 200 },
  { size: 256 * KIB + 1, reordered: 422 },
])("acp compares a body of $size bytes as JSON only up to 256 KiB", async ({ size, reordered }) => {
  const { service, guard } = await guardedService({ http: { routes: [{ preset: "acp" }] } });
  const padding = `"b":"${"x".repeat(size - '{"a":1,"b":""}'.length)}"`;
  const statuses = [];
  for (const body of [`{"a":1,${padding}}`, `{"a":1,${padding}}`, `{"a":2,${padding}}`, `{${padding},"a":1}`]) {
    statuses.push((await guard.post("/", "k", { body })).status);
  }
  expect([statuses, service.seen.length]).toEqual([[200, 200, 422, reordered], 1]);
});

it.each([
  { size: 32 * KIB * KIB, isCompressed: false },
  { size: 32 * KIB * KIB + 1, isCompressed: true },
])("a replay of $size bytes is decompressed for the client only up to 32 MiB", async ({ size, isCompressed }) => {
  const plain = Buffer.alloc(size, "a");
  const compressed = gzipSync(plain, { level: 1 });
  const { guard } = await guardedService({}, (_, response) =>
    response.writeHead(201, { "content-encoding": "gzip" }).end(compressed),
  );
  const headers = Object.entries({ Host: "shop", Authorization: "alice", "Idempotency-Key": "k" });
  const post = () => exchange(guard.address, encode(message("POST / HTTP/1.1", { headers })));
  await post();
  const replay = await post();
  expect([replay.status, replay.headers["content-encoding"]]).toEqual([201, isCompressed ? "gzip" : undefined]);
  expect(replay.body.equals(isCompressed ? compressed : plain)).toBe(true);
});
