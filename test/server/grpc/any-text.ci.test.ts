import { once } from "node:events";
import { connect } from "node:http2";
import type * as grpc from "@grpc/grpc-js";
import * as fc from "fast-check";
import { afterAll, beforeAll, expect, it } from "vitest";
import { allRpcs, anyText, EVERYWHERE, requestWith, textsOf } from "../../support/any-text.ts";
import { type Client, openClient, trailerBytesOf } from "../../support/grpc.ts";
import { bytesField } from "../../support/protobuf.ts";
import { SEED } from "../../support/seeded.ts";
import { freshFolder, killAll, type RunningSidecar, startProcess } from "../../support/sidecar.ts";

const TEXTS_PER_FIELD = 2;
const TRAILER_BYTES_MAX = 8 * 1024;
/** Timeout for a response, in ms. A few ms are typical, but a busy machine is much slower. */
const ANSWER_MS_MAX = 10_000;
const TEST_MS_MAX = 120_000;
const GET = "/onceward.v1.IdempotencyService/Get";

const folder = freshFolder();
let sidecar: RunningSidecar;
let client: Client;
beforeAll(async () => {
  sidecar = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}`, ONCEWARD_LOG_LEVEL: "debug" });
  client = openClient(sidecar.ready.listen);
});
afterAll(async () => {
  client.close();
  await killAll();
  folder.remove();
});

/**
 * Sends one message to a unary or streaming RPC and waits for the response. Resolves to the error if the call fails.
 */
function send({ path, streams }: { path: string; streams: boolean }, bytes: Buffer): Promise<unknown> {
  if (!streams) return client.raw(path, bytes, { deadlineMs: ANSWER_MS_MAX }).catch((error: unknown) => error);
  const same = (one: Buffer) => one;
  const stream = client.calls.makeBidiStreamRequest(path, same, same, { deadline: Date.now() + ANSWER_MS_MAX });
  return new Promise((resolve) => {
    stream.on("data", () => stream.end());
    stream.on("end", () => resolve(undefined));
    stream.on("error", resolve);
    stream.write(bytes);
  });
}

it("a call with an invalid header is served, and the header's value is not logged", async () => {
  const session = connect(`http://${sidecar.ready.listen}`);
  const headers = { ":method": "POST", ":path": GET, "content-type": "application/grpc", authorization: "secret é" };
  const call = session.request(headers);
  call.end(Buffer.concat([Buffer.from([0, 0, 0, 0, 5]), bytesField(1, bytesField(4, "k"))]));
  const [answered] = await once(call, "response");
  session.destroy();
  expect(answered[":status"]).toBe(200);
  await expect.poll(sidecar.stdout).toContain("metadata entry authorization");
  expect(sidecar.stdout() + sidecar.stderr()).not.toContain("secret");
});

it(
  `no string in any field crashes the sidecar, blocks the next call or causes oversized trailers, seed ${SEED}`,
  async () => {
    const fields = allRpcs().flatMap((rpc) => [EVERYWHERE, ...textsOf(rpc.request)].map((place) => ({ rpc, place })));
    expect(fields.length).toBeGreaterThan(100);
    const texts = await fc.sample(anyText, { seed: SEED, numRuns: fields.length * TEXTS_PER_FIELD });
    for (const [n, text] of texts.entries()) {
      const { rpc, place } = fields[n % fields.length] ?? expect.unreachable();
      const about = `${rpc.path} ${place}: ${text.subarray(0, 200).toString("hex")}, ${text.length} bytes`;
      const failed = (await send(rpc, requestWith(rpc.request, place, text))) as grpc.ServiceError | undefined;
      if (failed?.metadata !== undefined) expect(trailerBytesOf(failed), about).toBeLessThan(TRAILER_BYTES_MAX);
      const next = await client
        .raw(GET, bytesField(1, bytesField(4, "k")), { deadlineMs: ANSWER_MS_MAX })
        .catch(String);
      expect(next, `${about}\n${sidecar.stderr()}`).toBeInstanceOf(Buffer);
    }
  },
  TEST_MS_MAX,
);
