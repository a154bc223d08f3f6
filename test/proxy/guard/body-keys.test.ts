import { gzipSync } from "node:zlib";
import { describe, expect, it } from "vitest";
import { guardedService } from "../../support/guarded.ts";

const GZIP = { "content-encoding": "gzip" };
const FORM = { "content-type": "application/x-www-form-urlencoded; charset=UTF-8" };

describe("a key in the body", () => {
  it.each([
    ["after a BOM", "json:/id", {}, Buffer.from('\ufeff{"id":"a"}')],
    ["in compressed JSON", "json:/id", GZIP, gzipSync('{"id":"a"}')],
    ["beside deep nesting", "json:/id", {}, Buffer.from(`{"a":${"[".repeat(9000)}${"]".repeat(9000)},"id":7}`)],
    ["in a form", "form:order[key]", FORM, Buffer.from("amount=1&order%5Bkey%5D=a+b")],
    ["in a compressed form", "form:id", { ...FORM, ...GZIP }, gzipSync("id=a")],
  ])("is found %s, and the service gets the original bytes once", async (_, key, headers, body) => {
    const { service, guard } = await guardedService({ http: { routes: [{ key }] } });
    for (const ignored of ["1", "2"]) expect((await guard.post("/", ignored, { headers, body })).status).toBe(200);
    expect(service.seen.map((seen) => seen.body)).toEqual([body.toString("latin1")]);
  });

  it.each([
    ["decompresses beyond body_max", { ...FORM, ...GZIP }, gzipSync(`id=a&b=${"x".repeat(2000)}`), 413],
    ["has two different keys", FORM, "id=a&id=b", 400],
    ["is unreadable and the key is required", {}, "id=a", 400],
  ])("is rejected if the body %s", async (_, headers, body, status) => {
    const http = { body_max: "1KiB", routes: [{ key: "form:id", required: true }] };
    const { service, guard } = await guardedService({ http });
    expect([(await guard.post("/", "k", { headers, body })).status, service.seen]).toEqual([status, []]);
  });

  it("passes if the body is unreadable, with one warning per route", async () => {
    const routes = [{ match: { path: "/json" }, key: "json:/id" }, { key: "form:id" }];
    const { service, guard } = await guardedService({ http: { routes } });
    await guard.post("/json", "k", { body: "{}" });
    expect(guard.warnings).toEqual([]);
    for (const path of ["/json", "/json", "/a", "/b"]) await guard.post(path, "k", { body: "<id>a</id>" });
    expect(service.seen).toHaveLength(5);
    expect(guard.warnings).toEqual([expect.stringContaining("not JSON"), expect.stringContaining("not a urlencoded")]);
  });
});

it("raising body_max is enough for a body above the default body_memory", async () => {
  const { service, guard } = await guardedService({ http: { body_max: "100MiB" } });
  expect((await guard.post("/", "k", { body: Buffer.alloc(40_000_000) })).status).toBe(200);
  expect(service.seen[0]?.body.length).toBe(40_000_000);
});
