import { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import type { PeerCertificate } from "../../service/access/authenticate.ts";

/** Longest certificate chain that is followed. */
const CHAIN_LENGTH_MAX = 10;

const FOREIGN =
  "is not signed by a CA in the sidecar's ONCEWARD_TLS_CLIENT_CA: use one that is, with its intermediates";
/** By OpenSSL's verification error. */
const PROBLEMS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "or its CA has expired: renew it",
  CERT_NOT_YET_VALID: "is not valid yet: check the clocks",
  INVALID_PURPOSE: "is not for clients: issue it with the extended key usage clientAuth",
  DEPTH_ZERO_SELF_SIGNED_CERT: FOREIGN,
  SELF_SIGNED_CERT_IN_CHAIN: FOREIGN,
  UNABLE_TO_GET_ISSUER_CERT: "has an intermediate CA in the sidecar's ONCEWARD_TLS_CLIENT_CA: append its root CA there",
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: FOREIGN,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: FOREIGN,
  CERT_SIGNATURE_FAILURE: FOREIGN,
};

/** One entry of Node's list of alternative names. A value with special characters is a JSON string. */
const ALTERNATIVE_NAME = /([^:]+):("(?:[^"\\]|\\.)*"|[^,]*)(?:, |$)/gy;

export interface Peer {
  readonly certificate: PeerCertificate | undefined;
  /** The verified certificate and its issuers; empty if there is none. */
  readonly chain: readonly X509Certificate[];
}

/** Reads the result of a handshake. */
export function readPeer(socket: TLSSocket): Peer {
  const leaf = socket.getPeerCertificate(true);
  if (leaf?.raw === undefined) return { certificate: undefined, chain: [] };
  if (!socket.authorized) {
    const code = String(socket.authorizationError);
    return { certificate: { problem: PROBLEMS[code] ?? `is invalid: ${code}` }, chain: [] };
  }
  const chain: X509Certificate[] = [];
  // A root certificate is its own issuer.
  let link: DetailedPeerCertificate | undefined = leaf;
  for (; link !== undefined && chain.length < CHAIN_LENGTH_MAX; link = issuerOf(link)) {
    chain.push(new X509Certificate(link.raw));
  }
  return { certificate: { names: alternativeNames(leaf.subjectaltname ?? "") }, chain };
}

function issuerOf(certificate: DetailedPeerCertificate): DetailedPeerCertificate | undefined {
  return certificate.issuerCertificate === certificate ? undefined : certificate.issuerCertificate;
}

/** The URI and DNS names, each with its type. DNS names are case-insensitive. */
export function alternativeNames(list: string): string[] {
  return [...list.matchAll(ALTERNATIVE_NAME)].flatMap(([, type, text = ""]) => {
    const name: string = text.startsWith('"') ? JSON.parse(text) : text;
    if (type === "DNS") return [`DNS:${name.toLowerCase()}`];
    return type === "URI" ? [`URI:${name}`] : [];
  });
}

/** True if an unbroken line of signatures leads from the first certificate to one of the CAs. */
export function isSignedBy([certificate, ...issuers]: Peer["chain"], cas: readonly X509Certificate[]): boolean {
  if (certificate === undefined) return false;
  if (cas.some(({ publicKey }) => certificate.verify(publicKey))) return true;
  return issuers[0] !== undefined && certificate.verify(issuers[0].publicKey) && isSignedBy(issuers, cas);
}

/**
 * When the first certificate of a verified chain expires, in ms since 1970; undefined for an empty chain. An issuer
 * that expired before `connectedAt` is ignored: the client sent an outdated copy, and the handshake used a valid one.
 */
export function expiryOf(chain: Peer["chain"], connectedAt: number): number | undefined {
  const [leaf, ...issuers] = chain.map(({ validToDate }) => validToDate.getTime());
  return leaf === undefined ? undefined : Math.min(leaf, ...issuers.filter((expiry) => expiry > connectedAt));
}
