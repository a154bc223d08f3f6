import type { IncomingMessage } from "node:http";
import { expect, it } from "vitest";
import { RequestDigest } from "../../../src/proxy/guard/fingerprint.ts";

/** The fingerprint that clients/conformance/scenarios/http.yaml has for the middlewares. */
const FORM = "FzySoZPFjs2Vodkigh9caTIEH0uX45sLtRjvVHYZ6aw=";

it.each([
  ["one", "multipart/form-data; boundary=one"],
  ["t w o", 'Multipart/Form-Data; charset=utf-8; boundary="t w o"'],
  ["one", "multipart/form-data;boundary=one; charset=utf-8"],
])("a form that is sent again with another boundary, %s, is the same request", (boundary, type) => {
  const part = 'Content-Disposition: form-data; name="amount"\r\n\r\n7';
  const body = Buffer.from(`--${boundary}\r\n${part}\r\n--${boundary}--\r\n`);
  for (const length of [1, 5, body.length]) {
    const headers = { "content-type": type };
    const digest = new RequestDigest({ method: "POST", url: "/charges", headers } as IncomingMessage);
    for (let at = 0; at < body.length; at += length) digest.update(body.subarray(at, at + length));
    expect(digest.fingerprint()).toMatchObject({ payload: Buffer.from(FORM, "base64") });
  }
});
