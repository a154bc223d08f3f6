import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { startDatabase } from "../../support/database.ts";
import { startNats } from "../../support/nats.ts";
import { killAll } from "../../support/sidecar.ts";
import { startSidecars } from "../sidecars.ts";
import { execute, GO_MS_MAX, HAS_GO, INTEGRATIONS } from "./go.ts";

const STATICCHECK = "honnef.co/go/tools/cmd/staticcheck@v0.8.2";
const MODULES = [
  "scripts/go-modules",
  "bench/clients/go",
  "clients/go",
  "examples/go",
  "examples/queues/kafka-go",
  "test/clients/go",
  ...INTEGRATIONS.map((name) => `clients/go/${name}`),
];

const servers: { stop(): Promise<void> }[] = [];
let env: Record<string, string> = {};
beforeAll(async () => {
  if (!HAS_GO) return;
  const [postgres, mariadb] = [await startDatabase("postgres"), await startDatabase("mariadb")];
  const nats = await startNats();
  servers.push(postgres, mariadb, nats);
  const sidecars = await startSidecars();
  servers.push(sidecars);
  const databases = { TEST_POSTGRES: postgres.place.path, TEST_MARIADB: mariadb.place.path };
  env = { ...sidecars.env, TEST_NATS: nats.url, ...databases };
});
afterAll(async () => {
  for (const server of servers) await server.stop();
  await killAll();
});

describe.skipIf(!HAS_GO)("Go's client beside a sidecar (skipped where Go is not installed)", () => {
  it.each(["clients/go", "test/clients/go"])("passes the tests in %s", { timeout: GO_MS_MAX }, async (module) => {
    const printed = await execute({ folder: module, env }, "go", "test", "-count=1", "-v", "./...");
    expect(printed).not.toMatch(/^\s*--- (FAIL|SKIP)/m);
  });

  it.each(MODULES)(
    "has nothing to find for gofmt, go vet and staticcheck in %s",
    { timeout: GO_MS_MAX },
    async (module) => {
      expect(await execute({ folder: module }, "gofmt", "-l", ".")).toBe("");
      await execute({ folder: module }, "go", "vet", "./...");
      await execute({ folder: module }, "go", "run", STATICCHECK, "./...");
    },
  );

  it("takes a transaction of ent's generated client", { timeout: GO_MS_MAX }, async () => {
    const place = { folder: "test/clients/go/ent", env };
    await execute(place, "go", "generate", "ent_test.go");
    await execute(place, "go", "test", "-count=1", "-vet=all", ".");
    await execute(place, "go", "run", STATICCHECK, ".", "./schema");
  });

  it("lints the program of the contract test", { timeout: GO_MS_MAX }, async () => {
    const [place, program] = [{ folder: "test/clients/go" }, "../../contract/go-program/main.go"];
    expect(await execute(place, "gofmt", "-l", program)).toBe("");
    await execute(place, "go", "vet", program);
    await execute(place, "go", "run", STATICCHECK, program);
  });
});
