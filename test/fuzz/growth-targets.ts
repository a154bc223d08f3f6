/** The parsers that read outside input, each with the shapes that may make it slow or large. */
import type { IncomingMessage } from "node:http";
import { FINGERPRINT_JSON_BYTES_MAX, MESSAGE_BYTES_MAX } from "../../src/base/limits.ts";
import { SENDERS } from "../../src/config/webhook-senders.ts";
import { CanonicalJsonError, canonicalJson } from "../../src/domain/canonical-json.ts";
import { topicEventType } from "../../src/domain/inbox/filter.ts";
import { RequestDigest } from "../../src/proxy/guard/fingerprint.ts";
import { keyInBody, keyInHeader } from "../../src/proxy/guard/key.ts";
import { HEAD_BYTES_MAX } from "../../src/proxy/listener.ts";
import { parseBody, partAt, sequenceIn } from "../../src/proxy/webhooks/payload.ts";
import { EXPORT_GRAMMARS, KEY_VARIANTS, searchExport } from "./keys-in-text.ts";
import { type Grammar, pick, protobufShape, type Shape, textShape } from "./shapes.ts";
import { withVariant } from "./target.ts";
import { GRPC, JSON_ROUTES, SIGNED_SENDERS, TARGETS, webhooks } from "./targets.ts";

export interface GrowthTarget {
  /** The largest input. */
  readonly bytes: number;
  shape(random: () => number): Shape;
  /** Throws on an unexpected error. */
  run(input: Buffer): unknown;
}

const FORM = { "content-type": "application/x-www-form-urlencoded" };
const STRING_PIECES = ["a", "-", "=", "é", "€", "\\n", "\\u0069", "\\ud800", "\\\\"];
const VALUE_PIECES = ["1,", "1", "{},", "[],", '"",', "null,", " ", "\n", "[", ["[", "]"], ['[{"id":', "}]"]] as const;
const PROPERTY_PIECES = ['"§":"",', '"id":1,', '"\\u0069":1,', '"é":{},', '"owner":"",', '"items":[{}],', " "];

/** The JSON that `before` and `after` surround is a list, a string or an object. */
function jsonShape(before: string, after: string, random: () => number): Shape {
  const grammarOf = (open: string, close: string, pieces: Grammar["pieces"]): Grammar => ({
    frames: [close + after, close + after, "?"].map((end) => [before + open, end]),
    pieces,
  });
  const grammars = [
    grammarOf("[", "]", VALUE_PIECES),
    grammarOf("[", "{}]", VALUE_PIECES),
    grammarOf('"', '"', STRING_PIECES),
    grammarOf("{", '"id":""}', PROPERTY_PIECES),
  ];
  return textShape(pick(grammars, random), random);
}

function anyJsonShape(random: () => number): Shape {
  return random() < 0.5 ? jsonShape("", "", random) : jsonShape('{"id":', "}", random);
}

/** Makes an input of one of the {@link TARGETS}, whose first byte chooses a variant. */
function forVariant(variant: number, name: string, { description, build }: Shape): Shape {
  return { description: `${name} ${description}`, build: (bytes) => withVariant(variant, build(bytes)) };
}

function readWebhook(body: Buffer, headers = {}): void {
  const parsed = parseBody(SENDERS.github, { headers, body }, MESSAGE_BYTES_MAX);
  for (const pointer of [["id"], ["id", "0", "id"], ["999999"]]) {
    sequenceIn(partAt("payload" in parsed ? parsed.payload : undefined, pointer));
  }
}

const inPlace: GrowthTarget = {
  bytes: MESSAGE_BYTES_MAX,
  shape: anyJsonShape,
  run: (body) => [readWebhook(body), keyInBody(body, { kind: "json", names: ["id"] }), topicEventType(body)],
};

const fingerprint: GrowthTarget = {
  bytes: FINGERPRINT_JSON_BYTES_MAX,
  shape: anyJsonShape,
  run(body) {
    try {
      canonicalJson(body.toString());
    } catch (error) {
      if (!(error instanceof CanonicalJsonError)) throw error;
    }
  },
};

const FORM_GRAMMAR: Grammar = {
  frames: ["", "id=1&", "id=", "id=é", 'payload={"id":"'].map((before) => [before, '"}']),
  pieces: ["&", "a", "&a", "&§=", "&id", "&id=1", "&id=§", "&%69d=é", "=", "+", "%", "%2", "%41", "%ff", "€"],
};

const form: GrowthTarget = {
  bytes: MESSAGE_BYTES_MAX,
  shape: (random) => textShape(FORM_GRAMMAR, random),
  run: (body) => [readWebhook(body, FORM), keyInBody(body, { kind: "form", names: ["id"] })],
};

const HEADER_GRAMMAR: Grammar = {
  frames: ["", '"', "t=1,", "ts=1;", "multipart/a;", "multipart/a; boundary=", "2027-01-01T00:00:00."].map((before) => [
    before,
    "!",
  ]),
  pieces: [" ", ",", ";", "=", "-", "1", "a", '"', "\\", "v1,", "v1=", "h1=", "v1a,AAAA ", "v1,AAAA ", '; boundary="'],
};

/** One text is the value of every header, and the body too. */
const headers: GrowthTarget = {
  bytes: HEAD_BYTES_MAX,
  shape: (random) => textShape(HEADER_GRAMMAR, random),
  run(body) {
    const text = body.toString("latin1");
    keyInHeader([text], { kind: "header", names: ["key"] });
    sequenceIn(text);
    new RequestDigest({ headers: { "content-type": text } } as IncomingMessage).update(body).fingerprint();
    for (const [n, { sent }] of SIGNED_SENDERS.entries()) {
      const values = Object.values(sent.headers);
      for (const index of values.keys()) webhooks.run(withVariant(n, values.with(index, text).join("\n")));
    }
  },
};

const protobuf: GrowthTarget = {
  bytes: MESSAGE_BYTES_MAX,
  shape(random) {
    // Most calls have only a few strings, so those with lists and maps are chosen more often.
    const rich = GRPC.filter(({ request }) => /Batch|Complete|Session|Run|Records|Merge|Resolve/.test(request));
    const method = pick(random() < 0.8 ? rich : GRPC, random);
    return forVariant(GRPC.indexOf(method), method.request, protobufShape(method.request, random));
  },
  run: TARGETS.protobuf.run,
};

const JSON_PLACES = [
  ["Begin", "", ""],
  ["Begin", '{"owner":', "}"],
  ["Begin", '{"leaseMs":', "}"],
  ["Begin", '{"lapsePolicy":', "}"],
  ["BeginBatch", '{"items":', "}"],
  ["Complete", '{"result":{"body":', "}}"],
  ["Complete", '{"result":{"omitted":', "}}"],
  ["CompleteBatch", '{"items":[{"result":{"metadata":', "}}]}"],
  ["ListRecords", '{"moreParentKeys":', "}"],
  ["Merge", '{"before":', "}"],
] as const;

const json: GrowthTarget = {
  bytes: MESSAGE_BYTES_MAX,
  shape(random) {
    const [name, before, after] = pick(JSON_PLACES, random);
    const variant = JSON_ROUTES.findIndex(({ request }) => request === `onceward.v1.${name}Request`);
    return forVariant(variant, name, jsonShape(before, after, random));
  },
  run: TARGETS.json.run,
};

const SETTINGS_GRAMMARS: readonly Grammar[] = [
  {
    frames: [
      "x: &n0 1\n",
      "namespaces:\n",
      "webhooks:\n",
      "topics:\n",
      "callers:\n",
      "targets:\n",
      "http:\n routes:\n",
    ].map((before) => [before, ""]),
    pieces: [
      ...[
        "  §: {lease: 1s}\n",
        "  §: &§ [*¶, *¶]\n",
        "§: *n0\n",
        "§: &§ [*¶]\n",
        "  - &§ {}\n  - *§\n",
        "  - name: §\n",
      ],
      ...[
        "  - {path: /§, scheme: github, secrets: env:SECRET}\n",
        "  - {match: {path: /§}}\n",
        "  - {name: §, targets: [§]}\n",
      ],
      ...["  §: {url: 'http://§', sign: none}\n", "§: 1\n", "a: 1\n", "\t", "- ", " ", "\n", "# §\n", "---\n"],
    ],
  },
  {
    frames: [
      "lease: ",
      "listen: ",
      "store: ",
      "store: redis://",
      "lease: [",
      'lease: "',
      "http_scope: ",
      "fingerprint_secrets: ",
      "callers:\n- namespaces: ",
      "callers:\n- certificate: ",
      "",
    ].map((before) => [before, "!"]),
    pieces: [
      " ",
      "1",
      "a",
      "a,",
      "a.",
      "a:",
      "a: ",
      "-",
      "/",
      "@",
      "'",
      "\\",
      "&a ",
      "*a,",
      "[",
      ["[", "]"],
      ["{a: ", "}"],
    ],
  },
];

const settings: GrowthTarget = {
  // The YAML library takes up to 1 kB of memory for each byte of a file that has only mistakes.
  bytes: 64 * 1024,
  shape: (random) => textShape(pick(SETTINGS_GRAMMARS, random), random),
  run: (text) => [0, 1].map((variant) => TARGETS.settings.run(withVariant(variant, text))),
};

const keysInText: GrowthTarget = {
  bytes: 512 * 1024,
  shape(random) {
    const variant = Math.floor(random() * KEY_VARIANTS.length);
    return forVariant(variant, `keys of variant ${variant}`, textShape(pick(EXPORT_GRAMMARS, random), random));
  },
  run: searchExport,
};

export const GROWTH_TARGETS = {
  "keys-in-text": keysInText,
  "in-place": inPlace,
  fingerprint,
  form,
  headers,
  protobuf,
  json,
  settings,
} satisfies Record<string, GrowthTarget>;
