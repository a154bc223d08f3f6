import { readFileSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, it } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { stubArguments } from "../drill/run.ts";
import { fetchConsole } from "../support/console-files.ts";
import { killAll, startProcess } from "../support/sidecar.ts";
import { environmentOf, execute, OWN_NODE, oldestNodeFolder, PROGRAM_MS_MAX, succeed } from "./stranger.ts";

/** What every installation must do. `command` is the path of `onceward` in the folder `project`. */
export function installedCases(project: string, command: string, megabytesMax = 25): void {
  const program = join(project, command);
  afterEach(() => killAll());

  it(`takes ${megabytesMax} MB at most`, async () => {
    const said = await succeed({ folder: project, node: OWN_NODE }, "du", "--summarize", "--block-size=1M", ".");
    expect(Number.parseInt(said, 10)).toBeLessThanOrEqual(megabytesMax);
  });

  it.each(["oldest", "newest"])(
    "runs an effect once and plays the demo on the %s Node",
    { timeout: PROGRAM_MS_MAX },
    async (version) => {
      const surroundings = {
        folder: project,
        node: version === "oldest" ? await oldestNodeFolder(manifest) : OWN_NODE,
      };
      const { PATH = "" } = environmentOf(surroundings);
      // The default store, in the folder where it is started.
      const sidecar = await startProcess({ PATH }, ["env", "--chdir", project, program, "serve"]);
      expect(sidecar.ready.store).toBe("embedded");
      const env = { ONCEWARD_ADDRESS: sidecar.ready.listen };
      const onceward = (...args: readonly string[]) => execute({ ...surroundings, env }, program, ...args);
      const order = [`order-${version}`, "--operation", "charge"];
      const begun = await onceward("begin", ...order);
      expect(begun).toMatchObject({ code: 0, stdout: expect.stringContaining("STARTED") });
      const token = /^token +(\d+)$/m.exec(begun.stdout)?.[1] ?? "";
      const completed = await onceward("complete", ...order, "--token", token, "--succeeded", "--result", "charged");
      expect(completed).toMatchObject({ code: 0, stdout: expect.stringContaining("STORED") });
      expect((await onceward("begin", ...order)).stdout).toMatch(/REPLAY[\s\S]*charged/);
      const written = await onceward("protos", `protos-${version}`);
      expect(written).toMatchObject({ code: 0, stdout: expect.stringContaining("google/rpc/status.proto") });
      const relay = await startProcess({ PATH, ...env }, [program, "console", "--json"]);
      expect(await fetchConsole(Object(relay.ready).url)).toContain("/assets/main.js");
      sidecar.signal("SIGTERM");
      expect(await sidecar.exited).toEqual({ code: 0, signal: null });
      const demo = await onceward("demo", "--act", "once", "--events", "12", "--copies", "1", "--clients", "3");
      expect(demo).toMatchObject({ code: 0, stderr: "" });
      expect(demo.stdout).toContain("With onceward each of the 12 events had its effect exactly once");
    },
  );

  it("drills a service without a sidecar", async () => {
    const surroundings = { folder: project, node: await oldestNodeFolder(manifest) };
    const args = [...(await stubArguments(project)), "--only", "retry,restart", "--json"];
    const { code, stdout } = await execute(surroundings, program, "drill", ...args);
    expect(code).toBe(1);
    expect(JSON.parse(stdout).cases).toMatchObject([{ verdict: "once" }, { verdict: "duplicated" }]);
  });

  it("has an SBOM with every bundled package", () => {
    const read = (file: string) => readFileSync(join(realpathSync(program), "../../dist", file), "utf8");
    const { bomFormat, components } = JSON.parse(read("sbom.cdx.json"));
    expect(bomFormat).toBe("CycloneDX");
    const listed = components.map(({ purl }: { purl: string }) => decodeURIComponent(purl));
    const notices = read("THIRD-PARTY.txt").matchAll(/(?:-{80}|these packages\.)\n\n(\S+) v?(\S+) \(/g);
    const bundled = [...notices].map(([, name, version]) => `pkg:npm/${name}@${version}`);
    expect(new Set(listed)).toEqual(new Set(bundled));
    for (const name of ["@grpc/grpc-js", "ioredis", "jose", "redlock", "preact", "uplot"] as const) {
      expect(listed).toContain(`pkg:npm/${name}@${manifest.dependencies[name]}`);
    }
  });
}
