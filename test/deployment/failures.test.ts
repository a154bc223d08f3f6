import { expect, it } from "vitest";
import { type CheckOptions, failuresOf, parseCodes, troublesOf } from "../../src/cli/commands/info-check.ts";

type Info = Parameters<typeof failuresOf>[0];

const shard = (state: string, reason = "", lanes = "") => ({
  topology: { shards: [{ name: "a", state, reason, lanes }] },
});
const leases = (serving: boolean, state: string) => ({
  leases: { serving, reason: "no majority", nodes: [{ address: "b:1", state, reason: "it is new" }] },
});
const warnings = (...codes: string[]) => ({ warnings: codes.map((code) => ({ code })) });
const HEALTHY = { version: "0.8.0", compared: true, lapsePolicy: "hold", sidecars: [{}, {}] };
const infoWith = (part: object) =>
  ({ ...HEALTHY, ...shard("SERVING"), ...leases(true, "VOTING"), ...warnings(), ...part }) as unknown as Info;

it.each<[string, object, CheckOptions]>([
  ["nothing is wrong", {}, {}],
  ["enough sidecars use the store", {}, { sidecars: 2 }],
  ["the caller may not list sidecars, and asks for no count", { sidecars: [] }, {}],
  ["each warning is accepted", warnings("NO_AOF", "NO_AOF"), { allow: ["DATA_LOST", "NO_AOF"] }],
])("passes if %s", (_, part, options) => {
  expect(failuresOf(infoWith(part), options)).toEqual([]);
});

it.each<[string, object, CheckOptions?]>([
  ["shard a is not served: start Redis", shard("UNAVAILABLE", "start Redis")],
  ["shard a is not served: no reason given", shard("REFUSED")],
  ["master a does not serve all its lanes: it is full", shard("REFUSED", "it is full", "1-3")],
  ["leases are not served: no majority", leases(false, "VOTING")],
  ["lease node b:1 does not vote: it is new", leases(true, "JOINING")],
  ["the sidecars were not compared", { compared: false }],
  ["only 2 of 3 sidecars", {}, { sidecars: 3 }],
  ["only a caller with the namespace \\*", { sidecars: [] }, { sidecars: 1 }],
  ["--allow NO_AOF \\(not NO_AFO\\)$", warnings("NO_AOF"), { allow: ["NO_AFO"] }],
  ["--allow CODE_A$", warnings("CODE_A", "CODE_B"), { allow: ["CODE_B"] }],
])("fails with /%s/", (message, part, options = {}) => {
  expect(failuresOf(infoWith(part), options)).toEqual([expect.stringMatching(message)]);
});

it("keeps the trouble lines of plain info short only for an unreachable shard", () => {
  expect(troublesOf(infoWith(shard("UNAVAILABLE", "start Redis")))[0]).toMatch(/unreachable or not responding$/);
  expect(troublesOf(infoWith(shard("REFUSED", "it is full")))[0]).toMatch(/it is full$/);
});

it("reads codes in any case, also from a repeated or empty option", () => {
  expect(parseCodes("no_aof, DATA_LOST", parseCodes("COPYING"))).toEqual(["COPYING", "NO_AOF", "DATA_LOST"]);
  expect(parseCodes("")).toEqual([]);
  expect(() => parseCodes("NO_AOF,*")).toThrow("separated by commas");
});
