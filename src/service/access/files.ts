import { X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import type { Clock } from "../../base/clock.ts";
import { type CheckedKeyPair, checkKeyPair } from "../../base/key-pair.ts";
import { type EpochMs, epochMs } from "../../base/units.ts";
import { WatchedFiles } from "../../base/watched-files.ts";
import type { Callers } from "../../config/access/grant.ts";
import { ConfigError } from "../../config/load.ts";
import type { Settings } from "../../config/settings.ts";
import { variableName } from "../../config/variables.ts";
import type { Warning } from "../../store/port.ts";
import type { Logger } from "../../telemetry/logger.ts";

type FileSetting = "access" | "tls_certificate" | "tls_client_ca";

interface Deps {
  readonly settings: Partial<Settings>;
  readonly logger: Logger;
  readonly clock: Clock;
}

const KEY_PAIR = { certificate: variableName("tls_certificate"), key: variableName("tls_private_key") };
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*(-----END CERTIFICATE-----)?/g;

/** The access file and the TLS files. An invalid replacement is reported, and the last valid version stays in use. */
export class AccessFiles {
  readonly #deps: Deps;
  readonly #listeners = new Set<() => void>();
  /** Each file in use, with a warning if its last reload failed. */
  readonly #failures = new Map<FileSetting, Warning | undefined>();
  #callers: WatchedFiles<Callers> | undefined;
  #keyPair: WatchedFiles<CheckedKeyPair> | undefined;
  #clientCas: WatchedFiles<readonly X509Certificate[]> | undefined;

  /** Reads the files that the settings name. Rejects with a {@link ConfigError} that names every invalid one. */
  static async open(deps: Deps): Promise<AccessFiles> {
    const { access, tls_certificate: certificate, tls_private_key: key, tls_client_ca: ca } = deps.settings;
    const files = new AccessFiles(deps);
    const problems: string[] = [];
    const read = <Value>(watch: () => Value): Value | undefined => {
      try {
        return watch();
      } catch (error) {
        problems.push(...(error instanceof ConfigError ? error.problems : [messageOf(error)]));
        return undefined;
      }
    };
    if (certificate && key) {
      const paths = { [KEY_PAIR.certificate]: certificate, [KEY_PAIR.key]: key };
      files.#keyPair = read(() => files.#watch("tls_certificate", parseKeyPair, paths));
    }
    if (ca) files.#clientCas = read(() => files.#watch("tls_client_ca", ([text = ""]) => parseCas(text)));
    if (access) {
      // The import is dynamic so that sidecars without an access file do not have to load the YAML parser for it.
      const { parseAccessFile } = await import("../../config/access/file.ts");
      const parse = ([text = ""]: readonly string[]) => parseAccessFile(text, { hasClientCa: ca !== "" });
      files.#callers = read(() => files.#watch("access", parse));
    }
    if (problems.length === 0) return files;
    files.close();
    throw new ConfigError(problems);
  }

  private constructor(deps: Deps) {
    this.#deps = deps;
  }

  get callers(): Callers | undefined {
    return this.#callers?.value;
  }

  get keyPair(): CheckedKeyPair | undefined {
    return this.#keyPair?.value;
  }

  get clientCas(): readonly X509Certificate[] | undefined {
    return this.#clientCas?.value;
  }

  get failures(): ReadonlyMap<FileSetting, Warning | undefined> {
    return this.#failures;
  }

  /**
   * When the server certificate and the client CAs expire. For the CAs only the latest expiry counts, because during a
   * rotation the file has both CAs, and the old CA may expire without harm.
   */
  expiries(): ReadonlyMap<FileSetting, EpochMs> {
    const expiries = new Map<FileSetting, EpochMs>();
    if (this.keyPair !== undefined) expiries.set("tls_certificate", this.keyPair.notAfter);
    const times = this.clientCas?.map((ca) => ca.validToDate.getTime());
    if (times !== undefined) expiries.set("tls_client_ca", epochMs(Math.max(...times)));
    return expiries;
  }

  /** Calls `listener` after each successful reload, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  close(): void {
    for (const watched of [this.#callers, this.#keyPair, this.#clientCas]) watched?.close();
  }

  #watch<T>(
    file: FileSetting,
    make: (texts: readonly string[]) => T,
    paths = { [variableName(file)]: this.#deps.settings[file] ?? "" },
  ): WatchedFiles<T> {
    const { logger, clock } = this.#deps;
    this.#failures.set(file, undefined);
    const onChange = () => {
      this.#failures.set(file, undefined);
      for (const listener of this.#listeners) listener();
      logger.info({ file }, `reloaded ${variableName(file)}`);
    };
    const onFault = (error: unknown) => {
      const message = `${messageOf(error).replaceAll("\n", "; ")}; the last valid version stays in use`;
      this.#failures.set(file, { code: "RELOAD_FAILED", message, since: clock.now() });
      logger.warn({ file, code: "RELOAD_FAILED" }, message);
    };
    return new WatchedFiles({ paths, make, onChange, onFault });
  }
}

function parseKeyPair([certificate = "", key = ""]: readonly string[]): CheckedKeyPair {
  const pair = checkKeyPair({ certificate, key }, KEY_PAIR);
  try {
    // Creating a TLS context finds problems that `checkKeyPair` misses, such as a short key or a truncated intermediate
    // certificate.
    createSecureContext({ cert: certificate, key });
  } catch (cause) {
    throw new Error(`${KEY_PAIR.certificate}: cannot be used for TLS: ${messageOf(cause)}`, { cause });
  }
  return pair;
}

function parseCas(text: string): readonly X509Certificate[] {
  const cas = readCertificates(text);
  if (cas.some(({ subject, issuer }) => subject === issuer)) return cas;
  // TLS accepts only a chain that ends at a root, so this file would reject every certificate.
  throw new Error(`${variableName("tls_client_ca")} has no root certificate: append the root CA that signed it`);
}

function readCertificates(text: string): readonly X509Certificate[] {
  try {
    // If the file has no PEM block, parse its whole text so that the parser throws. Without this error, TLS would
    // accept the file and then trust no CA.
    return (text.match(PEM_CERTIFICATE) ?? [text]).map((pem) => new X509Certificate(pem));
  } catch (cause) {
    throw new Error(`${variableName("tls_client_ca")} must point to a PEM file with CA certificates`, { cause });
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
