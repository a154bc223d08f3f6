import { expect, it } from "vitest";
import { causeOf } from "../../../src/proxy/inbox/request-error.ts";

const alert = (text: string) =>
  `40D3:error:0A000415:SSL routines:ssl3_read_bytes:${text}:../s3.c:918:SSL alert number 45`;

it.each([
  ["ERR_SSL_X", alert("ssl/tls alert certificate expired"), /^TLS alert: certificate expired\. Check the client cert/],
  ["ERR_SSL_X", alert("tlsv1 alert unknown ca"), /^TLS alert: unknown ca\. Check the client certificate/],
  ["EPROTO", alert("ssl/tls alert handshake failure"), /^TLS alert: handshake failure \(EPROTO\)\. Check/],
  ["EPROTO", alert("tlsv1 alert protocol version"), /^40D3.*protocol version/],
  ["SELF_SIGNED_CERT_IN_CHAIN", "self-signed certificate", /^self-signed certificate\. Check this target's ca$/],
  ["CERT_HAS_EXPIRED", "certificate has expired", /^certificate has expired$/],
  ["ECONNREFUSED", "", /^ECONNREFUSED$/],
])("explains %s: %s", (code, message, expected) => {
  expect(causeOf({ code, message })).toMatch(expected);
});
