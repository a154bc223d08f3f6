import { hash } from "node:crypto";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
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
  PLATFORMS,
  registryOf,
} from "../../scripts/publish/decisions.ts";
import { ARCHITECTURES } from "../../scripts/publish/image.ts";
import { archiveFile } from "../../scripts/support/release.ts";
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
    expect(JSON.stringify([ci.jobs.test, ci.jobs.long, release])).not.toContain("continue-on-error");
    expect(JSON.stringify(release)).not.toContain('"if":');
  });

  it("build every archive on Node 26 for each push, and excuse only the optional ones", () => {
    const { strategy, steps, ...job } = ci.jobs.archive;
    expect(strategy.matrix.include).toMatchObject(PLATFORMS);
    expect(job["continue-on-error"]).toMatch(/^\$\{\{ matrix\.optional \}\}$/);
    expect(job).not.toHaveProperty("if");
    const minutes = steps.reduce((sum: number, step: typeof job) => sum + step["timeout-minutes"], 0);
    expect(minutes).toBeLessThan(job["timeout-minutes"]);
    expect(steps.slice(1)).toMatchObject([
      { with: { "node-version": "26" } },
      { run: "npm ci --omit=dev" },
      { run: expect.stringMatching(/^node scripts\/release\.ts archive --out=release\/\S+ matrix\.platform \S+$/) },
      {
        if: expect.stringContaining("|| github.ref_type == 'tag'"),
        with: { name: expect.stringMatching(/^archive-/), path: "release/" },
      },
    ]);
    expect(release.jobs.release.steps.at(-2).with).toEqual({
      pattern: "archive-*",
      path: "release",
      "merge-multiple": true,
    });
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

  it("install no npm package in a job that can write", () => {
    const writers = jobs.filter(([, { permissions }]) => Object.values(permissions).includes("write"));
    expect(writers.map(([name]) => name)).toEqual(["check", "push", "release"]);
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
  const of = (host?: string, server = "https://git.example") =>
    registryOf({ CONTAINER_REGISTRY: host, GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: "Acme/Onceward" });

  it.each([undefined, ""])("is GitHub's own on github.com if the variable is %j", (host) => {
    expect(of(host, "https://github.com")).toMatchObject({ path: "ghcr.io/acme/onceward", plainHttp: false });
  });

  it("has the repository's name in lower case, and needs TLS except on loopback", () => {
    expect(of("registry.example")).toMatchObject({ path: "registry.example/acme/onceward", plainHttp: false });
    expect([of("127.0.0.1:5000").plainHttp, of("127.0.0.1.example:5000").plainHttp]).toEqual([true, false]);
  });

  it.each([undefined, "", "https://registry.example", "registry.example/acme"])("cannot be %j elsewhere", (host) => {
    expect(() => of(host)).toThrow("set it to the host of your server's container registry");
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
    for (const { platform } of PLATFORMS) {
      mkdirSync(join(folder, platform));
      writeFileSync(join(folder, platform, archiveFile(platform)), platform);
      writeFileSync(join(folder, platform, "SHA256SUMS"), line(archiveFile(platform), platform));
    }
    return folder;
  }

  it("have distinct names without folders, and the checksums of what is published", () => {
    const assets = assetsOf(built(), new Map([["charts/a.tgz", Buffer.from("pushed")]]));
    const files = [
      ["a.tgz", "package"],
      ["charts-a.tgz", "pushed"],
      ...PLATFORMS.map(({ platform }) => [archiveFile(platform), platform] as const),
    ] as const;
    expect([...assets].map(([name, content]) => [name, content.toString()])).toEqual([
      ...files,
      ["SHA256SUMS", files.map(([name, content]) => line(name, content)).join("")],
    ]);
  });

  it("are rejected if an optional archive has changed", () => {
    const folder = built();
    writeFileSync(join(folder, "darwin-arm64", archiveFile("darwin-arm64")), "changed");
    expect(() => assetsOf(folder)).toThrow("darwin-arm64.tar.gz does not match SHA256SUMS");
  });

  it("are rejected if a runner built the archive of another platform", () => {
    const folder = built();
    cpSync(join(folder, "linux-x64"), join(folder, "linux-arm64"), { recursive: true });
    expect(() => assetsOf(folder)).toThrow("linux-arm64.tar.gz is missing");
  });

  it("are rejected if a file has changed or is missing", () => {
    const folder = built();
    writeFileSync(join(folder, "a.tgz"), "changed");
    expect(() => assetsOf(folder)).toThrow("a.tgz does not match SHA256SUMS");
    rmSync(join(folder, "a.tgz"));
    expect(() => assetsOf(folder)).toThrow("a.tgz is missing");
  });
});
