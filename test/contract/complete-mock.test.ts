/** Users' tests mock `Onceward` member by member. If this file does not compile, theirs do not: add nothing to it. */
import { expect, it, vi } from "vitest";
import { Fatal, type Onceward, tryOnce } from "../../clients/typescript/src/index.ts";

const unused = (): never => expect.unreachable();

/** Every member of 0.10.0. */
const MOCK: Onceward = {
  begin: unused,
  complete: unused,
  get: unused,
  renew: unused,
  checkpoint: unused,
  release: unused,
  leases: { acquire: unused, inspect: unused, list: unused, forceRelease: unused, checkFence: unused },
  sequences: { advance: unused, get: unused, blocked: unused, reset: unused, skip: unused },
  admin: {
    list: unused,
    groups: unused,
    find: unused,
    readResult: unused,
    namespaces: unused,
    audit: unused,
    resolve: unused,
    forget: unused,
    serverInfo: unused,
    stats: unused,
  },
  once: vi.fn().mockImplementation(async (_operation, _key, effect) => effect()),
  handle: unused,
  workflow: unused,
  enqueue: unused,
  run: unused,
  health: unused,
  call: unused,
  close: unused,
};

it("a complete mock of 0.10.0's Onceward still compiles, and tryOnce accepts it", async () => {
  expect(await tryOnce(MOCK, "refund", "k", () => 1)).toMatchObject({ status: "done", result: 1, replayed: false });
  expect(await tryOnce(MOCK, "refund", "k", () => Promise.reject(new Fatal("no")))).toMatchObject({ status: "failed" });
});
