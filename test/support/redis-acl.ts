/** The ACL rules that docs/reference/redis.md gives, so that tests show that they are enough. */
import { readFileSync } from "node:fs";

const PAGE = readFileSync(new URL("../../docs/reference/redis.md", import.meta.url), "utf8");

/** The store's basic rules without the login, and those of the table's rows whose feature contains a given word. */
export function documentedAcl(...features: readonly string[]): string {
  const section = PAGE.slice(PAGE.indexOf("\n### ACL permissions")).split("\n");
  const basic = section.flatMap((line) => /^ACL SETUSER onceward (?:on >password )?(.*)/.exec(line)?.[1] ?? []);
  const added = features.map((feature) => {
    const row = section.find((line) => line.split("|")[1]?.toLowerCase().includes(feature));
    const rules = /\| `(\+.*?)`/.exec(row ?? "")?.[1];
    if (rules === undefined) throw new Error(`docs/reference/redis.md has no ACL rules for "${feature}"`);
    return rules.replaceAll("\\|", "|");
  });
  return [...basic, ...added].join(" ");
}

/** The rules for the sidecar's user on a sentinel, without the login. */
export function documentedSentinelAcl(): string {
  return [...PAGE.matchAll(/^ACL SETUSER watcher (?:on >password )?(.*)/gm)].map(([, rules]) => rules).join(" ");
}
