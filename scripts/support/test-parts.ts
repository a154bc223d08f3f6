/** The parts of `npm run test:long`, which run alone with `--only=NAME`. */
import { globSync } from "node:fs";
import { ROOT } from "./run.ts";

export interface LongPart {
  /** The starts of its files' paths. A long file belongs to the first part that matches. */
  readonly paths: readonly string[];
  /** The architectures for which the image is built first. */
  readonly image?: "own" | "both";
  /** Also runs its `*.ci.test.ts` files again, and runs both kinds with all versions. */
  readonly allVersions?: true;
}

export const LONG_PARTS: Readonly<Record<string, LongPart>> = {
  kubernetes: { paths: ["test/kubernetes/admission/", "test/kubernetes/image/"], image: "both" },
  cluster: { paths: ["test/kubernetes/cluster/"], image: "own" },
  clients: { paths: ["test/clients/", "test/package/", "test/docs/agents/", "test/docs/tools-and-jobs/"] },
  checkout: { paths: ["test/checkout/"] },
  brokers: { paths: ["test/queues/"] },
  versions: {
    paths: ["test/kubernetes/chart/", "test/clients/java/program."],
    allVersions: true,
  },
  programs: { paths: ["test/"] },
};

export function filesOf(part: LongPart): string[] {
  const contains = ({ paths }: LongPart, file: string): boolean => paths.some((path) => file.startsWith(path));
  const owner = (file: string) => Object.values(LONG_PARTS).find((one) => contains(one, file));
  const find = (tier: string) => globSync(`test/**/*.${tier}.test.ts`, { cwd: ROOT });
  const again = part.allVersions ? find("ci").filter((file) => contains(part, file)) : [];
  return [...find("long").filter((file) => owner(file) === part), ...again];
}
