import { createHash } from "node:crypto";
import { expect, it, onTestFinished } from "vitest";
import { guardedService } from "../../support/guarded.ts";
import { serveStore } from "../../support/sidecar.ts";

const body = Buffer.from('{"id":17}');
const contentType = "application/json";
const REPLAYED = { type: contentType, text: '{"id":17}' };
const problem = (name: string) => ({ status: 409, text: expect.stringContaining(`guard.md#${name}"`) });

it.each([
  ["SUCCEEDED", { body, contentType }, { status: 200, ...REPLAYED }],
  ["SUCCEEDED", { body, contentType, metadata: { status: "201" } }, { status: 201, ...REPLAYED }],
  ["SUCCEEDED", { body, contentType: "a/b", metadata: { "header:Content-Type": contentType } }, REPLAYED],
  ["SUCCEEDED", { body, contentType: "a/€" }, { status: 200, type: null }],
  ["SUCCEEDED", {}, problem("answer-not-kept")],
  ["FAILED", {}, problem("request-failed")],
  ["FAILED", { body, contentType }, problem("request-failed")],
  ["FAILED", { body, contentType, metadata: { status: "402" } }, { status: 402, ...REPLAYED }],
] as const)("a held key that is resolved as %s returns its result (%#)", async (resolution, result, expected) => {
  const { guard, service } = await guardedService({}, (_, response) => void response.writeHead(500).end());
  const { client, stop } = await serveStore(guard.store);
  onTestFinished(() => stop());
  expect((await guard.post("/charges", "k")).status).toBe(500);
  const key = `${createHash("sha256").update("Bearer alice").digest("hex").slice(0, 32)}:k`;
  const request = { address: { operation: "POST", key }, resolution, result, reason: "checked" };
  await expect.poll(() => client.resolve(request), { timeout: 20_000 }).toMatchObject({ outcome: "RESOLVED" });
  const response = await guard.post("/charges", "k");
  const { status, headers } = response;
  expect({ status, type: headers.get("content-type"), text: await response.text() }).toMatchObject(expected);
  expect(service.seen).toHaveLength(1);
});
