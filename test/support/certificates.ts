/** Certificates of a test's own, made anew by each: the few fields of X.509 that TLS looks at, in DER. */
import { createSign, generateKeyPairSync, type KeyObject } from "node:crypto";
import { isIPv4 } from "node:net";

export interface Identity {
  /** PEM. */
  readonly certificate: string;
  /** PEM. */
  readonly privateKey: string;
}

interface Issued {
  /** Alternative names: DNS names, URIs or IPv4 addresses. By default the subject. */
  readonly names?: readonly string[];
  /** By default the end of 2049. */
  readonly notAfter?: Date;
}

export interface Authority extends Identity {
  issue(subject: string, options?: Issued): Identity;
  /** A CA signed by this one. */
  intermediate(name: string, options?: Pick<Issued, "notAfter">): Authority;
}

interface Signer extends Identity {
  readonly name: string;
  readonly key: KeyObject;
}

const SEQUENCE = 0x30;
const SET = 0x31;
const INTEGER = 0x02;
const BIT_STRING = 0x03;
const OCTET_STRING = 0x04;
const OID = 0x06;
const UTF8 = 0x0c;
const UTC_TIME = 0x17;
const DNS_NAME = 0x82;
const URI_NAME = 0x86;
const IP_NAME = 0x87;
const BOOLEAN_TRUE = Buffer.from([0x01, 0x01, 0xff]);

function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const size = content.length;
  const length = size > 255 ? [0x82, size >> 8, size & 255] : size > 127 ? [0x81, size] : [size];
  return Buffer.concat([Buffer.from([tag, ...length]), content]);
}

const oid = (hex: string) => der(OID, Buffer.from(hex, "hex"));
const ECDSA_SHA256 = der(SEQUENCE, oid("2a8648ce3d040302"));
const nameOf = (name: string) => der(SEQUENCE, der(SET, der(SEQUENCE, oid("550403"), der(UTF8, Buffer.from(name)))));
const timeOf = (date: Date) => der(UTC_TIME, Buffer.from(`${date.toISOString().replace(/\D/g, "").slice(2, 14)}Z`));
const extension = (id: string, value: Buffer, critical = false) =>
  der(SEQUENCE, oid(id), ...(critical ? [BOOLEAN_TRUE] : []), der(OCTET_STRING, value));

let serial = 0;

function alternativeName(name: string): Buffer {
  if (isIPv4(name)) return der(IP_NAME, Buffer.from(name.split(".").map(Number)));
  return der(name.includes("://") ? URI_NAME : DNS_NAME, Buffer.from(name));
}

/** Without `names` the certificate is a CA's. */
function sign(name: string, by: Signer | undefined, { names, notAfter = new Date("2049-12-31") }: Issued): Signer {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "prime256v1" });
  serial += 1;
  const own =
    names === undefined
      ? extension("551d13", der(SEQUENCE, BOOLEAN_TRUE), true) // a CA
      : extension("551d11", der(SEQUENCE, ...names.map(alternativeName)));
  const body = der(
    SEQUENCE,
    der(0xa0, der(INTEGER, Buffer.from([2]))),
    der(INTEGER, Buffer.from([1, serial >> 8, serial & 255])),
    ...[
      ECDSA_SHA256,
      nameOf(by?.name ?? name),
      der(SEQUENCE, timeOf(new Date("2020-01-01")), timeOf(notAfter)),
      nameOf(name),
    ],
    publicKey.export({ type: "spki", format: "der" }),
    der(0xa3, der(SEQUENCE, own)),
  );
  const signature = createSign("sha256")
    .update(body)
    .sign(by?.key ?? privateKey);
  const whole = der(SEQUENCE, body, ECDSA_SHA256, der(BIT_STRING, Buffer.from([0]), signature));
  const lines = whole.toString("base64").replace(/.{64}(?=.)/g, "$&\n");
  return {
    certificate: `-----BEGIN CERTIFICATE-----\n${lines}\n-----END CERTIFICATE-----\n`,
    privateKey: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
    ...{ name, key: privateKey },
  };
}

/** A self-signed certificate for `localhost` and 127.0.0.1, and its key. They differ in each process. */
export const { certificate: CERTIFICATE, privateKey: KEY } = sign("localhost", undefined, {
  names: ["localhost", "127.0.0.1"],
});

/** A self-signed CA. */
export function authority(name: string, options: Pick<Issued, "notAfter"> = {}): Authority {
  return authorityOf(sign(name, undefined, options));
}

function authorityOf(own: Signer): Authority {
  return {
    certificate: own.certificate,
    privateKey: own.privateKey,
    issue: (subject, options) => sign(subject, own, { names: [subject], ...options }),
    intermediate: (name, options) => authorityOf(sign(name, own, { ...options })),
  };
}
