/** A sidecar with TLS and an access file, and the credentials to call it with. */
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Role, tokenDigest } from "../../src/config/access/grant.ts";
import { authority, type Identity } from "./certificates.ts";
import { freshFolder, startProcess } from "./sidecar.ts";

/** The namespaces of every caller but `root`, which has all. */
export const GRANTED = ["default", "payments"];
/** The alternative name of the client certificates. Its entry is `workload`, with the role `caller`. */
export const WORKLOAD = "spiffe://shop/payments";

/** Each is the token of the entry with that name. The sidecar does not know `unknown`. */
export const TOKENS = {
  observer: testToken("observer"),
  caller: testToken("caller"),
  operator: testToken("operator"),
  root: testToken("root"),
  unknown: testToken("unknown"),
};

export function testToken(name: string): string {
  return `ow_${name.padEnd(43, "x")}`;
}

export interface AccessEntry {
  readonly name: string;
  readonly role: Role;
  readonly tokens?: readonly string[];
  readonly certificate?: string;
  /** By default {@link GRANTED}. */
  readonly namespaces?: readonly string[] | "*";
}

export const ENTRIES: readonly AccessEntry[] = [
  { name: "observer", role: "observer", tokens: [TOKENS.observer] },
  { name: "caller", role: "caller", tokens: [TOKENS.caller] },
  { name: "operator", role: "operator", tokens: [TOKENS.operator] },
  { name: "root", role: "operator", tokens: [TOKENS.root], namespaces: "*" },
  { name: "workload", role: "caller", certificate: WORKLOAD },
];

export function accessFileText(entries: readonly AccessEntry[]): string {
  const callers = entries.map(({ tokens = [], namespaces = GRANTED, ...others }) => {
    return { ...others, namespaces, token_sha256: tokens.map(tokenDigest) };
  });
  return JSON.stringify({ callers });
}

/** Writes a private CA with its certificates, and an access file, to a directory. All values but `issuer` are paths. */
export function writeCredentials(directory: string) {
  mkdirSync(directory, { recursive: true });
  /** Creates or atomically replaces a file, and returns its path. */
  const write = (name: string, content: string | Buffer) => {
    const path = join(directory, name);
    writeFileSync(`${path}.new`, content);
    renameSync(`${path}.new`, path);
    return path;
  };
  const writePair = (name: string, { certificate, privateKey }: Identity) => ({
    certificate: write(`${name}.crt`, certificate),
    privateKey: write(`${name}.key`, privateKey),
  });
  const [issuer, foreign] = [authority("Test CA"), authority("Foreign CA")];
  const [names, notAfter] = [["localhost", "127.0.0.1"], new Date("2021-01-01")];
  return {
    issuer,
    write,
    writePair,
    ca: write("ca.crt", issuer.certificate),
    foreignCa: write("foreign-ca.crt", foreign.certificate),
    access: write("access.yaml", accessFileText(ENTRIES)),
    server: {
      good: writePair("server", issuer.issue("localhost", { names })),
      expired: writePair("server-expired", issuer.issue("localhost", { names, notAfter })),
      foreign: writePair("server-foreign", foreign.issue("localhost", { names })),
      wrongName: writePair("server-wrong-name", issuer.issue("elsewhere.test")),
    },
    client: {
      good: writePair("client", issuer.issue(WORKLOAD)),
      expired: writePair("client-expired", issuer.issue(WORKLOAD, { notAfter })),
      foreign: writePair("client-foreign", foreign.issue(WORKLOAD)),
      unlisted: writePair("client-unlisted", issuer.issue("spiffe://shop/unlisted")),
    },
  };
}

export type Credentials = ReturnType<typeof writeCredentials>;

interface Options {
  /** The certificate that the sidecar presents. `none` = tokens without TLS. */
  readonly server?: keyof Credentials["server"] | "none";
  /** More settings. An empty value turns one of the files off. */
  readonly env?: Readonly<Record<string, string>>;
}

export type SecuredSidecar = Awaited<ReturnType<typeof startSecured>>;

/** Starts a sidecar process with an embedded store, a JSON listener and fresh credentials. */
export async function startSecured({ server = "good", env = {} }: Options = {}) {
  const folder = freshFolder();
  const files = writeCredentials(join(folder.path, "credentials"));
  const tls = server !== "none" && {
    ONCEWARD_TLS_CERTIFICATE: files.server[server].certificate,
    ONCEWARD_TLS_PRIVATE_KEY: files.server[server].privateKey,
    ONCEWARD_TLS_CLIENT_CA: files.ca,
  };
  const withoutCertificates = (entries: readonly AccessEntry[]) =>
    entries.filter(({ certificate }) => certificate === undefined);
  const hasClientCa = server !== "none" && env.ONCEWARD_TLS_CLIENT_CA !== "";
  const writeAccess = (entries: readonly AccessEntry[]) =>
    files.write("access.yaml", accessFileText(hasClientCa ? entries : withoutCertificates(entries)));
  const sidecar = await startProcess({
    ONCEWARD_STORE: `embedded:${join(folder.path, "store")}`,
    ONCEWARD_WEB_LISTEN: "127.0.0.1:0",
    ONCEWARD_ACCESS: writeAccess(ENTRIES),
    ...tls,
    ...env,
  });
  /** Runs `change`, and resolves when the sidecar has reloaded or rejected a file. */
  const reloadAfter = async (change: () => void) => {
    const reloads = () => sidecar.stdout().match(/"reloaded ONCEWARD_|"RELOAD_FAILED"/g)?.length ?? 0;
    const [before, deadline] = [reloads(), Date.now() + 10_000];
    change();
    while (reloads() === before) {
      if (Date.now() > deadline) throw new Error(`no reload within 10 s: ${sidecar.stdout()}`);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  };
  return {
    ...sidecar,
    files,
    /** For ONCEWARD_ADDRESS. `ready.listen` is the same port without the scheme. */
    address: server === "none" ? sidecar.ready.listen : `https://${sidecar.ready.listen}`,
    reloadAfter,
    /** Replaces the access file, and resolves when the new one is in use. */
    setCallers: (entries: readonly AccessEntry[]) => reloadAfter(() => writeAccess(entries)),
    metrics: async () => (await fetch(`http://${sidecar.ready.ops}/metrics`)).text(),
    async stop() {
      sidecar.signal("SIGKILL");
      await sidecar.exited;
      folder.remove();
    },
  };
}
