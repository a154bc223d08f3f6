import { hash } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import {
  assetsOf,
  checkJobs,
  checkTag,
  type Job,
  meansAbsent,
  notesOf,
  registryOf,
} from "../../scripts/publish/decisions.ts";
import { ARCHITECTURES } from "../../scripts/publish/image.ts";
import { ROOT } from "../../scripts/support/run.ts";
import { LONG_PARTS } from "../../scripts/support/test-parts.ts";

const workflow = (name: string) => parse(readFileSync(join(ROOT, ".github/workflows", name), "utf8"));
const ci = workflow("ci.yml");
const release = workflow("release.yml");

describe("the workflows", () => {
  const jobs = Object.entries<{ needs?: string | string[]; permissions: object }>(release.jobs);

  it("run every long part for a tag", () => {
    expect(ci.jobs.long.strategy.matrix.part).toEqual(Object.keys(LONG_PARTS));
    expect(ci.jobs.long.if).toContain("|| github.ref_type == 'tag'");
    expect(release.jobs.ci.uses).toBe("./.github/workflows/ci.yml");
  });

  it("cannot pass a job without running its tests", () => {
    expect(ci.jobs.test.steps.at(-1)).toEqual({ run: expect.stringMatching(/^\.ci\/run --shard=[^|;]+$/) });
    expect(ci.jobs.long.steps.at(-1)).toEqual({ run: expect.stringMatching(/^npm run test:long -- --only=[^|;]+$/) });
    expect(JSON.stringify([ci, release])).not.toContain("continue-on-error");
    expect(JSON.stringify(release)).not.toContain('"if":');
  });

  it("publish only after the tests and both images, and the release last", () => {
    expect(Object.fromEntries(jobs.map(([name, { needs }]) => [name, needs]))).toEqual({
      ci: "check",
      tested: "ci",
      files: "tested",
      image: "tested",
      push: ["files", "image"],
      release: "push",
    });
    expect(release.jobs.image.strategy.matrix.include).toMatchObject(
      ARCHITECTURES.map((architecture) => ({ architecture })),
    );
  });

  it("let only the last two jobs write, and install no npm package there", () => {
    const writers = jobs.filter(([, { permissions }]) => Object.values(permissions).includes("write"));
    expect(writers.map(([name]) => name)).toEqual(["push", "release"]);
    expect(JSON.stringify(writers)).not.toMatch(/npm (ci|install)|npx/);
    expect(release.permissions).toEqual({});
    expect(JSON.stringify(release)).not.toContain("secrets");
  });
});

describe("the jobs of a release", () => {
  const passed: Job[] = [
    ...ci.jobs.test.strategy.matrix.shard.map((shard: string) => `ci / test (${shard})`),
    ...ci.jobs.long.strategy.matrix.part.map((part: string) => `ci / long (${part})`),
  ].map((name) => ({ name, conclusion: "success", run_attempt: 1 }));
  const without = (text: string) => passed.filter(({ name }) => !name.includes(text));

  it("pass if all jobs of ci.yml have", () => {
    expect(() => checkJobs(passed)).not.toThrow();
  });

  it.each(passed)("fail if $name is missing or skipped", (job) => {
    expect(() => checkJobs(without(job.name))).toThrow(`${job.name}: did not run`);
    expect(() => checkJobs([...without(job.name), { ...job, conclusion: "skipped" }])).toThrow(`${job.name}: skipped`);
  });

  it.each(["test", "long"])("fail if the whole matrix of %s is skipped, which leaves one job", (id) => {
    const skipped = { name: `ci / ${id}`, conclusion: "skipped", run_attempt: 1 };
    expect(() => checkJobs([...without(skipped.name), skipped])).toThrow(`ci / ${id} (`);
  });

  it("count only the latest attempt of each job", () => {
    const attempt = (conclusion: string, run_attempt: number) => ({ name: "ci / test (2/4)", conclusion, run_attempt });
    expect(() => checkJobs([attempt("success", 2), attempt("failure", 1), ...without("2/4")])).not.toThrow();
    expect(() => checkJobs([attempt("failure", 2), ...passed])).toThrow("(2/4): failure");
  });
});

it.each(["v1.2.4", "1.2.3", "v1.2.3-rc.1", "main"])("rejects the tag %s for version 1.2.3", (tag) => {
  expect(() => checkTag({ tag, version: "1.2.3" })).toThrow("Delete the tag, and push v1.2.3");
});

describe("the registry", () => {
  const of = (host?: string) => registryOf({ CONTAINER_REGISTRY: host, GITHUB_REPOSITORY: "Acme/Onceward" });

  it("has the repository's name in lower case, and needs TLS except on loopback", () => {
    expect(of("registry.example")).toMatchObject({ path: "registry.example/acme/onceward", plainHttp: false });
    expect([of("127.0.0.1:5000").plainHttp, of("127.0.0.1.example:5000").plainHttp]).toEqual([true, false]);
  });

  it.each([undefined, "", "https://registry.example", "registry.example/acme"])("cannot be %j", (host) => {
    expect(() => of(host)).toThrow("Set this repository variable");
  });

  it.each([
    ["manifest unknown", true],
    ["name unknown: repository name not known to registry", true],
    ["unauthorized: authentication required", false],
    ["denied: requested access to the resource is denied", false],
    ["received unexpected HTTP status: 500 Internal Server Error", false],
  ])("lacks a version after %j: %s", (reason, absent) => {
    expect(meansAbsent(`reading manifest 1.2.3 in registry.example/acme/onceward: ${reason}`)).toBe(absent);
  });
});

describe("the notes", () => {
  const changelog = [
    "# Changelog",
    "## 1.2.30\n\nNot released yet.",
    "## 1.2.3\n\n2027-01-04. [Notes](docs/a.md#b)\n\n### Added\n\n* [c](https://example.com/) [d](#e)",
    "## 1.2.2\n\n2027-01-01.",
  ].join("\n\n");
  const of = (version: string) => notesOf({ changelog, version, repository: "https://git.example/r" });

  it("are the version's section, with links to the tag's files", () => {
    const files = "https://git.example/r/blob/v1.2.3";
    expect(of("1.2.3")).toBe(
      `2027-01-04. [Notes](${files}/docs/a.md#b)\n\n### Added\n\n` +
        `* [c](https://example.com/) [d](${files}/CHANGELOG.md#e)`,
    );
  });

  it.each(["1.2.30", "1.2.4"])("need a section with a date, which %s lacks", (version) => {
    expect(() => of(version)).toThrow(`needs a section "## ${version}"`);
  });
});

describe("the assets", () => {
  const line = (name: string, content: string) => `${hash("sha256", content)}  ${name}\n`;

  function built(): string {
    const folder = mkdtempSync(join(tmpdir(), "onceward-assets-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    mkdirSync(join(folder, "charts"));
    writeFileSync(join(folder, "a.tgz"), "package");
    writeFileSync(join(folder, "charts/a.tgz"), "chart");
    writeFileSync(join(folder, "SHA256SUMS"), line("a.tgz", "package") + line("charts/a.tgz", "chart"));
    return folder;
  }

  it("have distinct names without folders, and the checksums of what is published", () => {
    const assets = assetsOf(built(), new Map([["charts/a.tgz", Buffer.from("pushed")]]));
    expect([...assets].map(([name, content]) => [name, content.toString()])).toEqual([
      ["a.tgz", "package"],
      ["charts-a.tgz", "pushed"],
      ["SHA256SUMS", line("a.tgz", "package") + line("charts-a.tgz", "pushed")],
    ]);
  });

  it("are rejected if a file has changed or is missing", () => {
    const folder = built();
    writeFileSync(join(folder, "a.tgz"), "changed");
    expect(() => assetsOf(folder)).toThrow("a.tgz does not match SHA256SUMS");
    rmSync(join(folder, "a.tgz"));
    expect(() => assetsOf(folder)).toThrow("a.tgz is missing");
  });
});
