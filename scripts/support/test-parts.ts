/** The parts of `npm run test:long`, which run alone with `--only=NAME`. */
import { globSync } from "node:fs";
import { ROOT } from "./run.ts";

export interface LongPart {
  /** The arguments of scripts/ensure.ts, `image` for the built image, or `images` for both architectures. */
  readonly tools: readonly string[];
  /** The starts of its files' paths. A file belongs to the first part that matches. */
  readonly paths: readonly string[];
  /** Runs `*.ci.test.ts` files again with all versions, instead of `*.long.test.ts` files. */
  readonly allVersions?: true;
}

const DATABASES = ["redis", "postgres", "mariadb"];

export const LONG_PARTS: Readonly<Record<string, LongPart>> = {
  kubernetes: { tools: ["redis", "kubernetes", "kube-apiserver", "images"], paths: ["test/admission/", "test/image/"] },
  cluster: { tools: ["postgres", "image"], paths: ["test/cluster/"] },
  clients: { tools: [...DATABASES, "java"], paths: ["test/clients/", "test/package/"] },
  brokers: { tools: [...DATABASES, "java", "kafka", "rabbitmq", "elasticmq"], paths: ["test/queues/"] },
  versions: {
    tools: [...DATABASES, "java", "kubernetes"],
    paths: ["test/chart/", "test/clients/java/program.", "test/clients/released.", "test/contract/side-by-side."],
    allVersions: true,
  },
  programs: { tools: [...DATABASES, "php", "network", "chromium"], paths: ["test/"] },
};

export function filesOf(part: LongPart): string[] {
  const contains = ({ paths }: LongPart, file: string): boolean => paths.some((path) => file.startsWith(path));
  const rivals = Object.values(LONG_PARTS).filter(({ allVersions }) => allVersions === part.allVersions);
  const files = globSync(`test/**/*.${part.allVersions ? "ci" : "long"}.test.ts`, { cwd: ROOT });
  return files.filter((file) => rivals.find((rival) => contains(rival, file)) === part);
}
