/** Sidecars with access control, for the Java tests. */
import { dirname } from "node:path";
import { startSecured, TOKENS, WORKLOAD } from "../../support/secured.ts";
import { freshFolder } from "../../support/sidecar.ts";
import { execute } from "./java.ts";

/** The formats that openssl and cert-manager write, each as `<name>.key` and `<name>.crt`. */
const OPENSSL_KEYS = `
openssl genrsa -traditional -out pkcs1.key 2048
openssl pkey -in pkcs1.key -out pkcs8.key
openssl pkey -in pkcs1.key -aes128 -passout pass:secret -out encrypted.key
openssl ecparam -name secp384r1 -genkey -out sec1.key
openssl genpkey -algorithm ed25519 -out ed25519.key
for name in pkcs1 pkcs8 sec1 ed25519; do
  openssl req -x509 -key $name.key -subj /CN=$name -CA ca.crt -CAkey ca.key -text -out $name.crt \\
    -config /dev/null -addext subjectAltName=URI:${WORKLOAD}
done`;

export async function startSecuredSidecars() {
  const sockets = freshFolder();
  const socket = `unix:${sockets.path}/onceward.sock`;
  const all = await Promise.all([
    startSecured(),
    startSecured({ server: "expired" }),
    startSecured({ server: "wrongName" }),
    startSecured({ server: "none" }),
    startSecured({ server: "none", env: { ONCEWARD_LISTEN: socket } }),
  ]);
  const [good, expired, wrongName, withoutTls] = all;
  const { files } = good;
  files.write("ca.key", files.issuer.privateKey);
  files.write("token", `${TOKENS.caller}\n`);
  // Each sidecar has its own CA.
  files.write("expired-ca.crt", expired.files.issuer.certificate);
  files.write("wrong-name-ca.crt", wrongName.files.issuer.certificate);
  const folder = dirname(files.ca);
  await execute(folder, {}, "sh", "-ec", OPENSSL_KEYS);
  return {
    env: {
      TEST_CREDENTIALS: folder,
      TEST_TLS_ADDRESS: good.address,
      TEST_EXPIRED_ADDRESS: expired.address,
      TEST_WRONG_NAME_ADDRESS: wrongName.address,
      TEST_TOKEN_ADDRESS: withoutTls.address,
      TEST_SOCKET_ADDRESS: socket,
    },
    async stop() {
      for (const sidecar of all) await sidecar.stop();
      sockets.remove();
    },
  };
}
