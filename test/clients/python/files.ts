/** Finds the Python test files, and says which file of the gate runs each. */
import { globSync } from "node:fs";

/** They need another Python or a broker, so `npm run test:client` names these commands instead of running them. */
export const OWN_COMMANDS: Readonly<Record<string, string>> = {
  "test_freezegun.py": "npx vitest run test/clients/python/servers.ci.test.ts -t freezegun",
  "test_rabbitmq.py": 'npx vitest run test/queues/rabbitmq.ci.test.ts -t "tests of the Python adapter"',
};

/** servers.ci.test.ts runs these under their titles, with NATS and the client's pytest plugin. */
export const WITH_PLUGIN: Readonly<Record<string, string>> = {
  "test_servers.py": "answers repeated requests under the servers that people use",
  "test_testing.py": "does without a sidecar in tests",
  "test_nats.py": "handles messages of NATS once and in order",
};

/** A new group begins at each of these names. Unlike equal shares, this moves no file when another one is added. */
const GROUP_STARTS = ["test_d", "test_g", "test_q"];

export function testFilesIn(folder: string): string[] {
  return globSync("test_*.py", { cwd: folder }).sort();
}

/** All other files, for program.ci.test.ts. A group shares a process, which saves imports, and a timeout. */
export function groupsIn(folder: string): string[][] {
  const files = testFilesIn(folder).filter((file) => !(file in OWN_COMMANDS || file in WITH_PLUGIN));
  return [...Map.groupBy(files, (file) => GROUP_STARTS.findLast((start) => file >= start)).values()];
}
