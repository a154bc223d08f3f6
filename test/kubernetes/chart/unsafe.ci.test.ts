/** Values with which the charts would expose the API, or give two environments one store. */
import { afterAll, describe, expect, it } from "vitest";
import { loadSettings } from "../../../src/config/load.ts";
import { Charts, type Manifest, only } from "./support/helm.ts";

const charts = new Charts();
afterAll(() => charts.remove());

const image = { repository: "registry.example/onceward" };
const SIDECAR = { image, store: { secret: { name: "onceward-store" } } };
const rejection = (values: object) => charts.template({ values }).stderr;

describe("one store URL for all Kubernetes namespaces", () => {
  const sidecar = { image, store: { url: "redis://redis.data:6379" } };

  it.each(["webhook", "policy"])("is rejected in mode %s, unless there is one environment", (mode) => {
    expect(rejection({ mode, sidecar })).toContain("Move the URL unchanged into a Secret");
    expect(rejection({ mode, sidecar, oneEnvironment: true })).toBe("");
  });

  it("is accepted if a Secret replaces it", () => {
    expect(rejection({ sidecar: { image, store: { ...sidecar.store, ...SIDECAR.store } } })).toBe("");
  });
});

describe("an injected sidecar's API", () => {
  it.each([{ apiHost: "[::]" }, { apiHost: "127.0.0.1.example" }, { settings: { web_listen: "0.0.0.0:7602" } }])(
    "is rejected with %j",
    (more) => expect(rejection({ sidecar: { ...SIDECAR, ...more } })).toContain("set access.secret"),
  );

  it.each([
    { apiHost: "[::1]", settings: { web_listen: "localhost:7602" } },
    { apiHost: "[::]", transport: "uds" },
    { apiHost: "[::]", access: { secret: "callers" } },
    { apiHost: "[::]", settings: { open_access: true } },
  ])("is accepted with %j", (more) => expect(rejection({ sidecar: { ...SIDECAR, ...more } })).toBe(""));
});

describe("the shared deployment", () => {
  const from = [{ podSelector: {} }];
  const valuesWith = ({ sidecar, shared, ...more }: Manifest) => ({
    ...{ mode: "none", sidecar: { ...SIDECAR, ...sidecar }, shared: { enabled: true, ...shared } },
    ...more,
  });

  it.each([
    {},
    { networkPolicy: { enabled: true } },
    { networkPolicy: { from } },
    { shared: { tls: { secret: "certificate" } } },
    { sidecar: { settings: { open_access: "no" } } },
    { sidecar: { settings: { open_access: false } }, networkPolicy: { enabled: true, from } },
  ])("is rejected with %j", (more) => expect(rejection(valuesWith(more))).toContain("Set shared.access.secret"));

  it.each([
    [{ shared: { access: { secret: "callers" } } }, false],
    [{ shared: { tls: { secret: "certificate", clientCaSecret: "ca" } } }, false],
    [{ sidecar: { extraEnv: [{ name: "ONCEWARD_ACCESS", value: "/vault/access.yaml" }] } }, false],
    [{ networkPolicy: { enabled: true, from }, shared: { access: { secret: "callers" } } }, false],
    [{ networkPolicy: { enabled: true, from } }, true],
    [{ sidecar: { settings: { open_access: true } } }, true],
  ])("gets settings with which it starts from %j", (more, isOpen) => {
    const { env } = only(charts.render({ values: valuesWith(more) }), "Deployment").spec.template.spec.containers[0];
    const variables = env.map(({ name, value = "redis://from-a-secret" }: Manifest) => [name, value]);
    expect(loadSettings(Object.fromEntries(variables))).toMatchObject({
      unsafe: [],
      settings: { open_access: isOpen },
    });
  });
});
