import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, connect } from "node:net";
import { createServer } from "node:tls";
import { afterAll, beforeAll, it } from "vitest";
import { authority } from "../support/certificates.ts";
import { eventually } from "../support/eventually.ts";
import { type Receiver, startReceiver } from "../support/otlp-receiver.ts";
import { freshFolder } from "../support/sidecar.ts";
import { secretAddress, sidecars } from "../support/traced.ts";

let receiver: Receiver;
beforeAll(async () => {
  receiver = await startReceiver();
});
afterAll(() => receiver.stop());

it.each(["grpc", "http/protobuf"])("spans are exported with mutual TLS over %s", async (protocol) => {
  const ca = authority("a CA of this test");
  const [own, client] = [ca.issue("localhost"), ca.issue("a sidecar")];
  const plain = new URL(protocol === "grpc" ? receiver.grpcUrl : receiver.httpUrl);
  const options = { ca: ca.certificate, cert: own.certificate, key: own.privateKey, requestCert: true };
  const front = createServer({ ...options, ALPNProtocols: ["h2", "http/1.1"] }, (socket) => {
    const behind = connect(Number(plain.port), plain.hostname);
    socket.on("error", () => behind.destroy()).pipe(behind);
    behind.on("error", () => socket.destroy()).pipe(socket);
  }).listen(0, "localhost");
  await once(front, "listening");
  const folder = freshFolder();
  const file = (name: string, content: string) => {
    writeFileSync(`${folder.path}/${name}`, content);
    return `${folder.path}/${name}`;
  };
  const { start, close } = sidecars();
  try {
    const sidecar = await start({
      OTEL_EXPORTER_OTLP_ENDPOINT: `https://localhost:${(front.address() as AddressInfo).port}`,
      ...{ OTEL_EXPORTER_OTLP_PROTOCOL: protocol, OTEL_METRICS_EXPORTER: "none", OTEL_SERVICE_NAME: protocol },
      OTEL_EXPORTER_OTLP_CERTIFICATE: file("ca.pem", ca.certificate),
      OTEL_EXPORTER_OTLP_TRACES_CLIENT_CERTIFICATE: file("client.pem", client.certificate),
      OTEL_EXPORTER_OTLP_CLIENT_KEY: file("client.key", client.privateKey),
    });
    await sidecar.client.begin({ address: secretAddress() });
    const arrived = () => receiver.spans.some(({ resource }) => resource["service.name"] === protocol);
    await eventually(arrived, { timeout: 25_000 });
  } finally {
    await close();
    front.close();
    folder.remove();
  }
});
