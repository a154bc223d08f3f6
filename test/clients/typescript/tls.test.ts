import { credentials } from "@grpc/grpc-js";
import { afterAll, beforeAll, expect, it } from "vitest";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { CERTIFICATE } from "../../support/certificates.ts";
import { openTlsFront } from "../../support/tls-front.ts";
import { openWire, type Wire } from "../../support/wire.ts";
import { anAddress } from "./lab.ts";

let wire: Wire;
beforeAll(async () => {
  wire = await openWire();
});
afterAll(async () => {
  await wire.stop();
  await wire.close();
});

it.for([
  ["localhost", "STARTED"],
  ["127.0.0.1", "STARTED"],
  ["127.0.0.2", "UNAVAILABLE"],
] as const)(
  "a certificate for localhost and 127.0.0.1 is held against the host of the address: %s",
  async ([host, expected], { skip }) => {
    skip(host === "127.0.0.2" && process.platform !== "linux", "only Linux has this loopback address");
    const front = await openTlsFront(host, wire.address);
    const given = credentials.createSsl(Buffer.from(CERTIFICATE));
    const client = openOnceward({ address: `${host}:${front.port}`, credentials: given, timeoutMs: 60_000 });
    // A retry just before the deadline would turn the error into a timeout.
    const said = await client.call("IdempotencyService/Begin", { address: anAddress() }, { retry: false }).then(
      ({ outcome }) => outcome,
      ({ code }) => code,
    );
    client.close();
    front.close();
    expect(said).toBe(expected);
  },
);
