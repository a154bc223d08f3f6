import { expect, it } from "vitest";
import { toHttpResult } from "../../../src/proxy/guard/stored-response.ts";

it("is stored with its headers in lower case, as clients/conformance/README.md has it for the middlewares", () => {
  const headers = ["Content-Type", "text/plain", "Link", "</a>", "link", "</b>", "X-Name", "\xff", "Set-Cookie", "a=1"];
  expect(toHttpResult({ status: 201, headers, body: Buffer.from("a receipt") })).toEqual({
    body: Buffer.from("a receipt"),
    contentType: "text/plain",
    metadata: {
      status: "201",
      ...{ "header:content-type": "text/plain", "header:link": "</a>\n</b>", "header-base64:x-name": "/w==" },
    },
  });
});
