import { existsSync, globSync, lstatSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import { readBuilt } from "../../../scripts/support/image.ts";
import { ROOT } from "../../../scripts/support/run.ts";
import { sources } from "../../support/tree.ts";

const { rootfs, base, config, architecture, crossBuilt } = readBuilt();

function filesUnder(folder: string): string[] {
  return globSync("**/*", { cwd: folder })
    .filter((file) => !lstatSync(join(folder, file)).isDirectory())
    .sort();
}

function readInImage(file: string): string {
  return readFileSync(join(rootfs, file), "utf8");
}

/** Names of the packages that an installed one needs. */
function dependenciesOf(name: string): string[] {
  const path = join(ROOT, "node_modules", name, "package.json");
  return existsSync(path) ? Object.keys(JSON.parse(readFileSync(path, "utf8")).dependencies ?? {}) : [];
}

describe("the image", () => {
  const [all, ofBase] = [filesUnder(rootfs), filesUnder(base)];
  const added = all.filter((file) => !ofBase.includes(file));

  it("adds to its base the program, and nothing else", () => {
    expect(added.length).toBeGreaterThan(0);
    expect(added.filter((file) => !file.startsWith("app/"))).toEqual([]);
    expect(ofBase.filter((file) => !all.includes(file))).toEqual([]);
  });

  it("has a single native part, for this kind of machine", () => {
    const native = added.filter((file) => file.endsWith(".node"));
    expect(native).toEqual([`app/node_modules/classic-level/prebuilds/linux-${process.arch}/classic-level.node`]);
  });

  it("has no program but Node", () => {
    const isProgram = (file: string) => {
      const { mode, size } = statSync(join(rootfs, file));
      if ((mode & 0o111) === 0 || size === 0) return false;
      const head = readFileSync(join(rootfs, file)).subarray(0, 64).toString("latin1");
      const isLibrary = /\.so(\.\d+)*$/.test(file);
      return (head.startsWith("\x7fELF") && !isLibrary) || (head.startsWith("#!") && !/^#!.*\bnode$/m.test(head));
    };
    expect(all.filter(isProgram)).toEqual(["nodejs/bin/node"]);
  });

  it("has compiled code that every user can read", () => {
    const compiled = added.filter((file) => file.startsWith("app/compiled/"));
    expect(new Set(compiled.map((file) => statSync(join(rootfs, file)).mode & 0o777))).toEqual(new Set([0o644]));
  });

  it("belongs to root, except for the folder of the records", () => {
    const owners = [...globSync("**/*", { cwd: rootfs })].map((path) => [path, statSync(join(rootfs, path)).uid]);
    expect(owners.filter(([, uid]) => uid !== 0)).toEqual([["var/lib/onceward", 65_532]]);
  });

  it("starts Node itself, as a user that has a number and is not root", () => {
    expect(config).toMatchObject({
      User: "65532:65532",
      Entrypoint: ["/nodejs/bin/node", "/app/onceward.mjs"],
      Cmd: ["serve"],
      StopSignal: "SIGTERM",
      ExposedPorts: { "7600/tcp": {}, "7601/tcp": {} },
    });
    expect(config.Healthcheck).toBeUndefined();
  });

  it("says what it is", () => {
    const label = (name: string) => config.Labels[`org.opencontainers.image.${name}`];
    expect([label("title"), label("version"), label("licenses"), label("source")]).toEqual([
      "onceward",
      manifest.version,
      manifest.license,
      "this checkout",
    ]);
    expect(label("revision")).toMatch(/^[0-9a-f]{40}$/);
  });

  it("lists every package that is in it, and no other", () => {
    const bill = JSON.parse(readInImage("app/sbom.cdx.json"));
    expect(bill).toMatchObject({ bomFormat: "CycloneDX", metadata: { component: { name: "onceward" } } });
    const listed: string[] = bill.components.map(({ name }: { name: string }) => name);
    const program = sources("src/**/*.ts", "console/**/*.{ts,tsx}").map(({ text }) => text);
    const loads = String.raw`(from "|(import|[rR]equire|resolve)\("|node_modules/)`;
    const isUsed = (name: string) => program.some((text) => new RegExp(`${loads}${name}["/]`).test(text));
    const known = Object.keys({ ...manifest.dependencies, ...manifest.devDependencies });
    // The image omits the demo's payloads.
    expect(known.filter((name) => isUsed(name) && !listed.includes(name))).toEqual(["@octokit/webhooks-examples"]);
    const brought = new Set(listed.flatMap(dependenciesOf));
    expect(known.filter((name) => listed.includes(name) && !isUsed(name) && !brought.has(name))).toEqual([]);
    expect(readInImage("app/LICENSE")).toContain("Apache License");
    const notices = readInImage("app/THIRD-PARTY.txt");
    const untold = bill.components.filter(({ name }: { name: string }) => !notices.includes(`\n${name} `));
    expect(untold).toEqual([]);
    expect(notices).toMatch(/The LevelDB Authors.*includes deps\/snappy/s);
  });

  it("has one package.json for each package in the SBOM, where image scanners find it", () => {
    const manifests = added.filter((file) => /^app\/(bundled|node_modules)\/.*\/package\.json$/.test(file));
    const found = manifests.map((file) => JSON.parse(readInImage(file))).map((one) => `${one.name}@${one.version}`);
    const { components } = JSON.parse(readInImage("app/sbom.cdx.json"));
    const listed = new Set(components.map((component: { "bom-ref": string }) => component["bom-ref"]));
    expect(found.sort()).toEqual([...listed].sort());
    const jose = added.filter((file) => file.includes("/jose"));
    expect(jose).toEqual([`app/bundled/jose@${manifest.dependencies.jose}/package.json`]);
  });
});

describe("the image for the other architecture", () => {
  /** `e_machine` in an ELF header. */
  const MACHINES: Readonly<Record<string, number>> = { amd64: 62, arm64: 183 };
  const isNative = (file: string) => file.endsWith(".node");
  const files = filesUnder(crossBuilt.rootfs);

  it("has only that architecture's addon, in the folder where its loader looks", () => {
    expect([architecture, crossBuilt.architecture].sort()).toEqual(["amd64", "arm64"]);
    const folder = `app/node_modules/classic-level/prebuilds/linux-${crossBuilt.architecture.replace("amd", "x")}`;
    const addons = files.filter(isNative);
    expect(addons.map(dirname)).toEqual([folder]);
    const machines = addons.map((file) => readFileSync(join(crossBuilt.rootfs, file)).readUInt16LE(18));
    expect(machines).toEqual([MACHINES[crossBuilt.architecture]]);
  });

  it("has the same program and configuration as the tested image, without its compiled code", () => {
    const program = filesUnder(rootfs).filter((file) => /^app\/(?!compiled\/)/.test(file) && !isNative(file));
    expect(files.filter((file) => file.startsWith("app/") && !isNative(file))).toEqual(program);
    const differs = (file: string) => readFileSync(join(crossBuilt.rootfs, file), "utf8") !== readInImage(file);
    // Each SBOM has its own serial number and timestamp.
    expect(program.filter(differs)).toEqual(["app/sbom.cdx.json"]);
    expect(crossBuilt.config).toEqual(config);
  });
});
