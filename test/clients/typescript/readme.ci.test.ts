import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { openOnceward } from "../../../clients/typescript/src/index.ts";
import { exampleOf, page } from "../../docs/followed.ts";
import { freshFolder, killAll, type RunningSidecar, startProcess } from "../../support/sidecar.ts";

const ENTRANCE = new URL("../../../clients/typescript/src/index.ts", import.meta.url).href;

const folder = freshFolder();
let sidecar: RunningSidecar;
beforeAll(async () => {
  sidecar = await startProcess({ ONCEWARD_STORE: `embedded:${folder.path}/store` });
});
afterAll(async () => {
  await killAll();
  folder.remove();
});

const README = page("clients/typescript/README.md") + page("clients/typescript/api.md");

/** What a program of the page prints. */
function print(program: string): string {
  const script = `${folder.path}/example.ts`;
  writeFileSync(script, program.replaceAll('"@onceward/client"', JSON.stringify(ENTRANCE)));
  const env = { ...process.env, ONCEWARD_ADDRESS: sidecar.ready.listen };
  return execFileSync(process.execPath, [script], { encoding: "utf8", timeout: 20_000, env });
}

/** What the first example prints, changed as asked. */
function run(change = (script: string) => script): string {
  return print(change(exampleOf(README)));
}

/** The other examples go on from the client that the first one opens. */
const others = [...README.matchAll(/<!-- tried: (\w+) -->\n```ts\n([\s\S]*?)```/g)].map(([, name, code]) => ({
  name,
  code: code ?? "",
}));
const OPENED = exampleOf(README).split("\n\n").slice(0, 2).join("\n");

describe("the example of the client's page", () => {
  it("charges once, whoever runs it how often", () => {
    expect([run(), run()]).toEqual(["charging\n100\n", "100\n"]);
  });

  it("comes to its end though it closes nothing", () => {
    const change = (script: string) => script.replace("onceward.close();", "").replace("payment-17", "payment-16");
    expect(run(change)).toBe("charging\n100\n");
  });
});

describe("the example of each service", () => {
  it("is there", () => {
    const names = ["codec", "queue", "leases", "admin", "run", "call"];
    expect(others.map(({ name }) => name)).toEqual(names);
  });

  it.each(others)("prints what is said beside it: $name", async ({ code }) => {
    const client = openOnceward({ address: sidecar.ready.listen });
    const address = { namespace: "payments", key: "payment-7" };
    await client.begin(address, { lapsePolicy: "hold", leaseMs: 100 });
    await expect.poll(async () => (await client.begin(address)).kind, { timeout: 20_000 }).not.toBe("inProgress");
    client.close();
    const said = [...code.matchAll(/console\.log\(.*\/\/ (.*)$/gm)].map(([, text]) => `${text}\n`);
    expect(said.length).toBeGreaterThan(0);
    expect(print(`${OPENED}\n${code}\nonceward.close();`)).toBe(said.join(""));
  });
});
