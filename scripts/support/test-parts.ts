/** The parts of `npm run test:long`, which run alone with `--only=NAME`. */
import { globSync } from "node:fs";
import { ROOT } from "./run.ts";

export interface LongPart {
  /** The arguments of scripts/ensure.ts, `image` for the built image, or `images` for both architectures. */
  readonly tools: readonly string[];
  /** The starts of its files' paths. A long file belongs to the first part that matches. */
  readonly paths: readonly string[];
  /** Also runs its `*.ci.test.ts` files again, and runs both kinds with all versions. */
  readonly allVersions?: true;
}

const DATABASES = ["redis", "postgres", "mariadb"];

export const LONG_PARTS: Readonly<Record<string, LongPart>> = {
  kubernetes: {
    tools: ["redis", "kubernetes", "kube-apiserver", "images"],
    paths: ["test/kubernetes/admission/", "test/kubernetes/image/"],
  },
  cluster: { tools: ["postgres", "image"], paths: ["test/kubernetes/cluster/"] },
  clients: { tools: [...DATABASES, "java"], paths: ["test/clients/", "test/package/"] },
  checkout: { tools: ["postgres", "java"], paths: ["test/checkout/"] },
  brokers: { tools: [...DATABASES, "java", "kafka", "rabbitmq", "elasticmq"], paths: ["test/queues/"] },
  versions: {
    tools: [...DATABASES, "java", "kubernetes"],
    paths: [
      "test/kubernetes/chart/",
      "test/clients/java/program.",
      "test/clients/released.",
      ...["side-by-side", "stored", "java", "go-client"].map((name) => `test/contract/${name}.`),
    ],
    allVersions: true,
  },
  programs: { tools: [...DATABASES, "php", "network", "proxies", "chromium"], paths: ["test/"] },
};

export function filesOf(part: LongPart): string[] {
  const contains = ({ paths }: LongPart, file: string): boolean => paths.some((path) => file.startsWith(path));
  const owner = (file: string) => Object.values(LONG_PARTS).find((one) => contains(one, file));
  const find = (tier: string) => globSync(`test/**/*.${tier}.test.ts`, { cwd: ROOT });
  const again = part.allVersions ? find("ci").filter((file) => contains(part, file)) : [];
  return [...find("long").filter((file) => owner(file) === part), ...again];
}
