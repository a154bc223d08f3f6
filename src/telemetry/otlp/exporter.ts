import { accessSync, constants } from "node:fs";
import { isFileContents, NOT_A_PATH } from "../../base/pasted-secret.ts";
import { readHeaders } from "./key-values.ts";
import type { Variables } from "./variables.ts";

export type Signal = "TRACES" | "METRICS";

const PROTOCOLS = ["grpc", "http/protobuf", "http/json"] as const;
export type Protocol = (typeof PROTOCOLS)[number];

/** How one signal is exported by OTLP. */
export interface OtlpExporter {
  readonly protocol: Protocol;
  /**
   * The variables for the SDK, which reads the environment itself. They contain all values as they were interpreted
   * here.
   */
  readonly variables: Readonly<Record<string, string>>;
}

/** Settings that both signals have. A value for one signal overrides the common one. */
const SUFFIXES = [
  "ENDPOINT",
  "HEADERS",
  "COMPRESSION",
  "TIMEOUT",
  "INSECURE",
  "CERTIFICATE",
  "CLIENT_CERTIFICATE",
  "CLIENT_KEY",
] as const;
type Suffix = (typeof SUFFIXES)[number];

const TIMEOUT_MS = 10_000;

export function variableNames(signal: Signal, suffix: Suffix | "PROTOCOL"): readonly [own: string, shared: string] {
  return [`OTEL_EXPORTER_OTLP_${signal}_${suffix}`, `OTEL_EXPORTER_OTLP_${suffix}`];
}

/**
 * Reads the exporter of a signal; undefined if its address is invalid. Data is never sent to another address instead.
 */
export function readOtlpExporter(variables: Variables, signal: Signal): OtlpExporter | undefined {
  const names = (form: Suffix | "PROTOCOL") => variableNames(signal, form);
  const protocol = variables.choice(names("PROTOCOL"), PROTOCOLS, "http/protobuf");
  const headers = [...readHeaders(variables, names("HEADERS").toReversed())];
  const certificate = readFilePath(variables, names("CLIENT_CERTIFICATE"));
  const key = readFilePath(variables, names("CLIENT_KEY"));
  if ((certificate === "") !== (key === "")) {
    variables.report(
      `${names("CLIENT_CERTIFICATE")[1]} and ${names("CLIENT_KEY")[1]} must be set together: both are ignored`,
    );
  }
  const values: Readonly<Record<Suffix, string>> = {
    ENDPOINT: readEndpoint(variables, signal, protocol) ?? "",
    HEADERS: headers.map((pair) => pair.map(encodeURIComponent).join("=")).join(),
    COMPRESSION: variables.choice(names("COMPRESSION"), ["none", "gzip"], "none"),
    TIMEOUT: String(variables.timeout(names("TIMEOUT"), TIMEOUT_MS)),
    INSECURE: String(variables.flag(names("INSECURE"))),
    CERTIFICATE: readFilePath(variables, names("CERTIFICATE")),
    CLIENT_CERTIFICATE: key === "" ? "" : certificate,
    CLIENT_KEY: certificate === "" ? "" : key,
  };
  if (values.ENDPOINT === "") return undefined;
  const found = SUFFIXES.flatMap((form) => {
    const [own, shared] = names(form);
    return [
      [own, values[form]],
      [shared, ""],
    ];
  });
  return { protocol, variables: Object.fromEntries(found) };
}

/** Reads the address of the collector; undefined if it is invalid. */
function readEndpoint(variables: Variables, signal: Signal, protocol: Protocol): string | undefined {
  const [own, shared] = variableNames(signal, "ENDPOINT");
  const name = variables.text(own) === undefined ? shared : own;
  const isGrpc = protocol === "grpc";
  const text = variables.text(name) ?? `http://localhost:${isGrpc ? 4317 : 4318}`;
  // gRPC also accepts an address without a scheme. It uses TLS unless OTEL_EXPORTER_OTLP_INSECURE says otherwise.
  const url = isGrpc && !text.includes("://") ? `https://${text}` : text;
  if (!(isGrpc ? /^(https?|unix):\/\/./i : /^https?:\/\/./i).test(url) || !URL.canParse(url)) {
    const shown = text.replace(/^([a-z]*:?\/\/)?.*@/is, "$1…@").replace(/\?.*/s, "?…"); // without credentials
    const suggestion = `http://${shown.replace(/^[a-z]*:?\/+/i, "")}`;
    variables.report(
      `${name}=${shown} is not a URL: write ${URL.canParse(suggestion) ? suggestion : "http://collector:4318"}`,
    );
    return undefined;
  }
  return isGrpc || name === own ? text : `${text.replace(/\/$/, "")}/v1/${signal.toLowerCase()}`;
}

/** The path of a readable file; empty if there is none. */
function readFilePath(variables: Variables, names: readonly string[]): string {
  const [name = "", path] = names.map((one) => [one, variables.text(one)]).find(([, text]) => text !== undefined) ?? [];
  if (path === undefined) return "";
  if (isFileContents(path)) {
    variables.report(`${name} ${NOT_A_PATH}`);
    return "";
  }
  try {
    accessSync(path, constants.R_OK);
    return path;
  } catch (error) {
    variables.report(`${name}=${path} cannot be read: ${(error as Error).message}`);
    return "";
  }
}
