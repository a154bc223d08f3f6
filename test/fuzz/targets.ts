/** The parsers that we wrote and that read outside input. */
import assert from "node:assert";
import * as fc from "fast-check";
import { METHODS } from "../../src/api/gen/messages.ts";
import { writeMessage } from "../../src/api/table-codec.ts";
import { syntaxErrorOffset } from "../../src/base/raw-json.ts";
import { epochMs, slot } from "../../src/base/units.ts";
import { readWebhooks } from "../../src/config/webhooks.ts";
import { toStoredResult } from "../../src/domain/result.ts";
import { formField } from "../../src/proxy/http/form.ts";
import { verifyDelivery } from "../../src/proxy/webhooks/verify.ts";
import { methodsOf } from "../../src/server/grpc/methods.ts";
import { toJson } from "../../src/server/http/json-writer.ts";
import { ROUTES } from "../../src/server/http/rpc-routes.ts";
import { packBody } from "../../src/store/format/body.ts";
import { CHECKSUM_OFFSET, checksumOf, packRecord, STATES } from "../../src/store/format/record.ts";
import { packResult } from "../../src/store/format/sections.ts";
import { unpackRecord } from "../../src/store/format/unpack-record.ts";
import { anyMessage } from "../support/any-message.ts";
import { anyRecord } from "../support/any-record.ts";
import { expectSameAsJsonParse } from "../support/json-oracle.ts";
import { HMAC_SENDER, KeyedSender, SENDER_SECRETS, type SignedScheme, sendAs } from "../support/webhook-senders.ts";
import { backup } from "./backup.ts";
import { settings } from "./settings.ts";
import { rejection, type Target, variantOf, withVariant } from "./target.ts";

/** Four encoded messages for each route's request. */
async function samplesOf(
  routes: ReadonlyArray<{ readonly request: string }>,
  seed: number,
  encode: (type: string, message: object) => Uint8Array | string,
): Promise<Buffer[]> {
  const samples = routes.map(async ({ request }, n) => {
    const messages = await fc.sample(anyMessage(request), { seed, numRuns: 4 });
    return messages.map((message) => withVariant(n, encode(request, message)));
  });
  return (await Promise.all(samples)).flat();
}

export const GRPC = Object.entries(METHODS).map(([path, { request }]) => {
  const [service = "", name = ""] = path.split("/");
  return { request, read: methodsOf(service, [name])[name]?.requestDeserialize };
});

const protobuf: Target = {
  seeds: (seed) => samplesOf(GRPC, seed, writeMessage),
  run(input) {
    const { request, read } = variantOf(input, GRPC);
    try {
      return `${request} ${Object.values(read?.(input.subarray(1))).filter(Boolean).length}`;
    } catch (error) {
      // grpc-js turns any error into a status. These two are accidents of the parser, not its decisions.
      if (!(error instanceof Error) || error instanceof TypeError || /call stack/.test(error.message)) throw error;
      return `${request} ${error.message}`;
    }
  },
};

export const JSON_ROUTES = [...ROUTES.values()].map(({ path, formats }) => {
  return { request: METHODS[path.slice(1)]?.request ?? "", format: formats.get("application/json") };
});

const json: Target = {
  seeds: (seed) => samplesOf(JSON_ROUTES, seed, (type, message) => JSON.stringify(toJson(type, message))),
  run(input) {
    const body = input.subarray(1);
    try {
      variantOf(input, JSON_ROUTES).format?.read(body);
      return `read ${input[0]}`;
    } catch (error) {
      return rejection(error, "INVALID_ARGUMENT").slice(-40);
    }
  },
};

/** The oracle is recursive, and `URLSearchParams` is quadratic in some versions of Node. */
const COMPARED_BYTES_MAX = 2000;

const inPlace: Target = {
  seeds: async (seed) =>
    (await fc.sample(fc.json(), { seed, numRuns: 60 })).map((text) => Buffer.from(`{"id":${text},"a":[1]}`)),
  run(input) {
    const bytes = input.subarray(0, COMPARED_BYTES_MAX);
    expectSameAsJsonParse(bytes, [["id"], ["id", "0"], ["a", "1"], [""]]);
    return String(bytes[syntaxErrorOffset(bytes) ?? -1]?.toString(36));
  },
};

const form: Target = {
  seeds: () => ["id=a+b&x=%C3%A9", "?i%64=%41é&id=Aé", "a&&id&=1"].map((text) => Buffer.from(text)),
  run(input) {
    const text = input.toString("utf8", 0, COMPARED_BYTES_MAX);
    const found = formField(Buffer.from(text), "id");
    assert.equal(found?.value.toString(), new URLSearchParams(text).get("id") ?? undefined);
    return `${found?.value[0]?.toString(36)} ${found?.isAmbiguous}`;
  },
};

const EVENT = { body: '{"id":"evt_1"}', id: "msg_1", at: 1_800_000_000 };
const KEYED = new KeyedSender();

function senderOf(scheme: SignedScheme, secret: string, sent = sendAs(scheme, EVENT)) {
  const entry = { path: "/in", scheme, secrets: "env:SECRET", ...(scheme === "hmac" && HMAC_SENDER) };
  const [settings] = readWebhooks([entry], { SECRET: secret }, []);
  assert(settings !== undefined, `invalid settings for ${scheme}`);
  return { sent, settings: { ...settings, endpoint_id: "ep_1" } };
}

export const SIGNED_SENDERS = [
  ...Object.entries(SENDER_SECRETS).map(([scheme, secret]) => senderOf(scheme as SignedScheme, secret)),
  ...[undefined, "ep_1"].map((endpoint) => senderOf("standard", KEYED.publicKey, KEYED.send(EVENT, endpoint))),
];

/** An input has the values of the headers, a line each. */
export const webhooks = {
  seeds: () => SIGNED_SENDERS.map(({ sent }, n) => withVariant(n, Object.values(sent.headers).join("\n"))),
  run(input) {
    const { sent, settings } = variantOf(input, SIGNED_SENDERS);
    // Node rejects longer headers.
    const values = input.toString("latin1", 1, 64 * 1024).split("\n");
    const headers = Object.fromEntries(Object.keys(sent.headers).map((name, n) => [name, values[n]]));
    const verify = (body: Buffer) => verifyDelivery(settings, { headers, body }, epochMs(EVENT.at * 1000));
    assert.notEqual(verify(Buffer.from('{"id":"evt_2"}')).kind, "genuine", "a body that nobody signed was accepted");
    return `${settings.scheme} ${JSON.stringify(verify(sent.body))}`;
  },
} satisfies Target;

const ID = "a".repeat(32);
const ADDRESS = { namespace: "pay", operation: "charge", stream: "", key: "order-1" };
const TRACE = `00-${"1".repeat(32)}-${"2".repeat(16)}-01`;
const ATTEMPT = { number: 1, token: 5n, startedAt: 1, endedAt: 2, ending: "lapsed", traceparent: TRACE };
const EXTENSIONS = {
  history: [{ ...ATTEMPT, owner: "worker", error: "timeout" }],
  traceparent: TRACE,
  unknown: [{ type: 9, value: Buffer.from("later") }],
};
const LONG_RESULT = toStoredResult(
  { body: Buffer.alloc(4000, "ab"), contentType: "", metadata: {}, reference: "" },
  1e6,
);
/** The result section is the end of a record. */
const LONG_RESULT_BYTES = packResult(LONG_RESULT).length;
const DEFLATED = Buffer.from(packBody(LONG_RESULT.body ?? Buffer.alloc(0)));

const records: Target = {
  seeds: async (seed) =>
    (await fc.sample(anyRecord, { seed, numRuns: 60 })).map((one, n) => {
      const record = { ...one, extensions: EXTENSIONS, ...("result" in one && n % 2 === 1 && { result: LONG_RESULT }) };
      return withVariant(n, packRecord(record as unknown as typeof one, ID, slot(n)).record);
    }),
  run(input) {
    const bytes = Buffer.from(input.subarray(1));
    const state = STATES[(bytes[1] ?? 0) - 1];
    // With a matching checksum, a changed result gets past that check.
    if (variantOf(input, [false, true]) && bytes.length > 100 && (state === "succeeded" || state === "failed")) {
      bytes.writeUInt32BE(checksumOf(ID, state, true, bytes.subarray(-LONG_RESULT_BYTES)), CHECKSUM_OFFSET);
    }
    try {
      const { record } = unpackRecord(bytes, { address: ADDRESS, id: ID, body: DEFLATED, name: "the input" });
      return `${record.state} ${record.extensions?.history.length} ${record.extensions?.unknown.length}`;
    } catch (error) {
      return rejection(error, "STORE_DAMAGED", "RECORD_TOO_NEW");
    }
  },
};

export const TARGETS = { protobuf, json, "in-place": inPlace, form, settings, webhooks, records, backup };
