import { cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import { ROOT } from "../../../scripts/support/run.ts";
import { page } from "../../docs/followed.ts";
import { execute, OWN_NODE, PROGRAM_MS_MAX, succeed } from "../../package/stranger.ts";
import { freshFolder, killAll } from "../../support/sidecar.ts";
import { apply } from "../injector/apply.ts";
import { pod } from "../injector/pods.ts";
import { Charts, HELMS, only } from "./support/helm.ts";
import { call, InjectorFiles, renderedFrom, review, startInjector } from "./support/injector.ts";

const { version } = manifest;
const { path: folder, remove } = freshFolder();
const here = { folder, node: OWN_NODE };
const RELEASE = ["--prefix", ROOT, "run", "release", "--"];
const [LIBRARY, CHART] = [`charts/onceward-lib-${version}.tgz`, `charts/onceward-${version}.tgz`];
const SIDECAR = { image: { repository: "registry.example/onceward" }, store: { secret: { name: "onceward-store" } } };
const IMAGE = `${SIDECAR.image.repository}:${version}`;
const charts = new Charts();

beforeAll(() => succeed(here, "npm", ...RELEASE, "charts", "--out=out"), PROGRAM_MS_MAX);
afterAll(async () => {
  await killAll();
  charts.remove();
  remove();
});

describe("npm run release", () => {
  it("writes checksums that sha256sum accepts", async () => {
    const checked = await succeed({ ...here, folder: join(folder, "out") }, "sha256sum", "--check", "SHA256SUMS");
    expect(checked).toBe(`${LIBRARY}: OK\n${CHART}: OK\n`);
  });

  it("rejects an unknown part, and lists the known ones", async () => {
    const { code, stderr } = await execute(here, "npm", ...RELEASE, "chart");
    expect([code, stderr]).toEqual([
      2,
      expect.stringMatching(/"chart".*sidecar, typescript, python, go, java, charts/),
    ]);
  });

  it("names what a part needs if it fails, and leaves no checksums", async () => {
    const out = join(folder, "failed");
    cpSync(join(folder, "out"), out, { recursive: true });
    const script = [process.execPath, join(ROOT, "scripts/release.ts"), "java", `--out=${out}`] as const;
    const { code, stderr } = await execute({ ...here, env: { PATH: "" } }, ...script);
    expect([code, stderr]).toEqual([1, expect.stringMatching(/Cannot build java\. It needs .*Maven/)]);
    expect(existsSync(join(out, "SHA256SUMS"))).toBe(false);
  });
});

describe.each(HELMS)("the released charts, with %s and without a dependency build", (name, helm) => {
  it("run an injector that adds the sidecar to a pod", async () => {
    const chart = join(folder, "out", CHART);
    const rendered = renderedFrom(charts.render({ chart, helm, values: { sidecar: SIDECAR } }));
    const files = new InjectorFiles();
    onTestFinished(() => files.remove());
    files.writeAll(rendered);
    const injector = await startInjector(files.environment());
    const { text } = await call(injector.ready.listen, { ca: rendered.ca, body: review(pod()) });
    const patch = JSON.parse(Buffer.from(JSON.parse(text).response.patch, "base64").toString());
    expect(apply(pod(), patch)).toMatchObject({ spec: { initContainers: [{ name: "onceward", image: IMAGE }] } });
  });

  it("add the sidecar to a service's own chart", () => {
    const chart = join(folder, name);
    cpSync(join(folder, "out", LIBRARY), join(chart, LIBRARY));
    const dependencies = [{ name: "onceward-lib", version, alias: "onceward" }];
    writeFileSync(join(chart, "Chart.yaml"), JSON.stringify({ apiVersion: "v2", name: "shop", version, dependencies }));
    const blocks = [...page("charts/onceward-lib/README.md").matchAll(/```yaml\n([\s\S]*?)```/g)].map(
      ([, text = ""]) => text,
    );
    const templates = blocks.filter((text) => text.startsWith("apiVersion: ") && text.includes("onceward.v1."));
    mkdirSync(join(chart, "templates"));
    writeFileSync(join(chart, "templates/shop.yaml"), templates.join("---\n"));
    const objects = charts.render({ chart, helm, values: { onceward: SIDECAR, replicaCount: 1 } });
    expect(only(objects, "Deployment").spec.template.spec.initContainers[0].image).toBe(IMAGE);
  });
});
