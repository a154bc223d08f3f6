/** Reads tokens and PEM files. Errors name the option or variable, and never quote a secret. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { type ChannelCredentials, credentials } from "@grpc/grpc-js";
import type { Sourced, TlsFiles } from "./credential-options.ts";
import { OncewardError } from "./errors.ts";

const READ_ERRORS: Readonly<Record<string, string>> = {
  ENOENT: "does not exist",
  EACCES: "is not readable by this user",
  EISDIR: "is a directory",
};

/** The contents of the TLS files; undefined for one that is not set. */
export type TlsTexts = { readonly [Name in keyof TlsFiles]: string | undefined };

/** The text of a UTF-8 file. The path is not quoted, because it may be a secret set by mistake. */
export function readText(file: Sourced): string {
  let bytes: Buffer;
  try {
    bytes = readFileSync(file.value);
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    throw invalid(file, `names a file that ${READ_ERRORS[code] ?? `cannot be read (${code})`}`);
  }
  if (bytes.includes(0)) {
    throw invalid(
      file,
      "names a file that is UTF-16 or binary: save it as UTF-8 text, and a certificate or key as PEM",
    );
  }
  return new TextDecoder().decode(bytes);
}

/** The value of the `authorization` header for a token. */
export function bearer(source: Sourced, text: string): string {
  const token = text.trim();
  if (token === "") throw invalid(source, "has no token: create one with `onceward token NAME`");
  if (/[^\x21-\x7e]/.test(token)) throw invalid(source, "must contain only the token: one word of ASCII characters");
  return `Bearer ${token}`;
}

export function readTlsTexts({ ca, certificate, privateKey }: TlsFiles): TlsTexts {
  return {
    ca: ca && readText(ca),
    certificate: certificate && readText(certificate),
    privateKey: privateKey && readText(privateKey),
  };
}

export function tlsCredentials(
  files: TlsFiles,
  { ca, certificate = "", privateKey = "" }: TlsTexts,
): ChannelCredentials {
  // Node ignores a CA file without certificates, and would then trust no server.
  if (files.ca) parsed(files.ca, "certificates", () => new X509Certificate(ca ?? ""));
  const trusted = ca === undefined ? null : Buffer.from(ca);
  if (!files.certificate || !files.privateKey) return credentials.createSsl(trusted);
  const leaf = parsed(files.certificate, "a certificate", () => new X509Certificate(certificate));
  const key = parsed(files.privateKey, "a private key without a passphrase", () => createPrivateKey(privateKey));
  if (!leaf.checkPrivateKey(key)) throw invalid(files.privateKey, `does not match ${files.certificate.name}`);
  const create = () => credentials.createSsl(trusted, Buffer.from(privateKey), Buffer.from(certificate));
  return parsed(files.certificate, "a complete certificate chain and a strong enough key", create);
}

function parsed<T>(file: Sourced, what: string, parse: () => T): T {
  try {
    return parse();
  } catch {
    throw invalid(file, `must name a PEM file with ${what}`);
  }
}

function invalid({ name }: Sourced, problem: string): OncewardError {
  const violations = [{ field: name, problem }];
  return new OncewardError("INVALID_ARGUMENT", `${name} ${problem}`, { reason: "INVALID_ARGUMENT", violations });
}
