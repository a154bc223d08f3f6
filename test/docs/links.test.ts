import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { ROOT } from "../../scripts/support/run.ts";
import { DOCS } from "../../src/proxy/http/problem.ts";
import { sources } from "../support/tree.ts";

interface RuleFile {
  readonly groups: readonly { rules: readonly { alert: string; annotations: { runbook_url?: string } }[] }[];
}

const PAGES = sources("*.md", "{src,test}/README.md", "{docs,clients,charts,monitoring,bench,examples}/**/*.md");

/** The name by which a link finds a heading, as GitHub makes it. */
function anchorOf(heading: string): string {
  const text = heading.replace(/^#+ /, "").toLowerCase();
  return text.replace(/[^\p{Letter}\p{Number}\s_-]/gu, "").replaceAll(" ", "-");
}

const ANCHORS = new Map(
  PAGES.map(({ path, lines, text }) => {
    const explicit = text.match(/(?<=<a (?:id|name)=")[\w-]+/g) ?? [];
    return [path, [...lines.filter((line) => /^#+ /.test(line)).map(anchorOf), ...explicit]] as const;
  }),
);

/** What a page links to on its own site, as it is written. */
function linksOf(text: string): readonly string[] {
  const links = [...text.matchAll(/\]\(([^)\s]+)\)/g)].map(([, target = ""]) => target);
  return links.filter((target) => !/^\w+:/.test(target));
}

function isThere(page: string, target: string): boolean {
  const [file = "", anchor] = target.split("#");
  const path = file === "" ? page : join(dirname(page), file);
  if (anchor === undefined || !path.endsWith(".md")) return existsSync(join(ROOT, path));
  return ANCHORS.get(path)?.includes(anchor) === true;
}

describe("the manual", () => {
  it("runs nothing through npx, which outside a checkout downloads whichever package has that name", () => {
    const forUsers = PAGES.filter(({ path }) => !/CONTRIBUTING|adr\/|conformance\/|^(monitoring|test)\//.test(path));
    expect(forUsers.filter(({ text }) => /\bnpx [a-z]/.test(text)).map(({ path }) => path)).toEqual([]);
  });

  it("has no comment in a command, because an interactive zsh takes it for arguments", () => {
    const scripts = [...PAGES, ...sources("test/**/*.md")].flatMap(({ path, text }) =>
      [...text.matchAll(/```(?:sh|bash|shell|zsh|console)\n(.*?)```/gs)].map(([, code = ""]) => ({ path, code })),
    );
    const quoted = /<<-? ?'?(\w+)'?.*?\n *\1\n|(?<=\s|=)(?:'[^']*'|"[^"]*")/gs;
    expect(scripts.length).toBeGreaterThan(100);
    expect(scripts.filter(({ code }) => /(^|\s)#/.test(code.replace(quoted, "text")))).toEqual([]);
  });

  it("links to pages and headings that there are", () => {
    const dead = PAGES.flatMap(({ path, text }) =>
      linksOf(text).flatMap((target) => (isThere(path, target) ? [] : [`${path}: ${target}`])),
    );
    expect(dead).toEqual([]);
  });

  it("has every page and heading that a message, an alert or a comment names", () => {
    const code = sources(
      "{src,console,monitoring,proto,clients,charts,examples}/**/*.{ts,tsx,proto,py,go,java,php,json,yaml,tpl,txt}",
    );
    const named = code.flatMap(({ path, text }) =>
      (text.match(/(?:docs\/(?:\w+\/)?)?[\w-]+\.md\b(?:#[\w-]+)?/g) ?? []).map((target) => ({ path, target })),
    );
    const exists = (target: string) =>
      ["README.md", "docs/README.md", "docs/reference/README.md", "docs/adr/README.md"].some((page) =>
        isThere(page, target),
      );
    expect(named.length).toBeGreaterThan(50);
    expect(named.filter(({ target }) => !exists(target))).toEqual([]);
  });

  it("keeps every anchor that the latest release prints, even if the code no longer names it", () => {
    const released = sources("test/docs/released-anchors.txt").flatMap(({ text }) => text.match(/^\w.*/gm) ?? []);
    expect(released.length).toBeGreaterThan(50);
    expect(released.filter((target) => !isThere("docs/README.md", target))).toEqual([]);
  });

  it("names only source files that exist in the pages for contributors", () => {
    const named = sources("docs/adr/*.md", "docs/architecture.md", "CONTRIBUTING.md").flatMap(({ text }) =>
      [...text.matchAll(/`((?:src|test|scripts|clients|charts)\/[\w./-]*)`/g)].map(([, path = ""]) => path),
    );
    expect(named).not.toEqual([]);
    expect(named.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  });

  it("lists every design decision in the index", () => {
    const indexed = sources("docs/adr/README.md").flatMap(({ text }) => linksOf(text));
    const records = sources("docs/adr/0*.md").map(({ path }) => basename(path));
    expect(indexed.toSorted()).toEqual(records.toSorted());
  });

  it("lists every page in its index", () => {
    const linked = sources("docs/README.md").flatMap(({ text }) => linksOf(text).map((link) => join("docs", link)));
    const pages = sources("docs/*.md", "docs/reference/*.md").map(({ path }) => path);
    expect(pages.filter((path) => !linked.includes(path)).toSorted()).toEqual(["docs/README.md"]);
  });
});

describe("the runbook", () => {
  const runbook = sources("docs/runbook.md")[0]?.text ?? "";
  const alerts = sources("monitoring/prometheus-rules.yaml", "charts/onceward/files/injector-rules.yaml").flatMap(
    ({ text }) => (parse(text) as RuleFile).groups.flatMap(({ rules }) => rules),
  );

  it("names each alert of the sidecar and the injector once, in the section that its runbook_url points to", () => {
    const named = runbook.split(/^(?=#+ )/m).flatMap((section) => {
      const url = `${DOCS}/runbook.md#${anchorOf(section.slice(0, section.indexOf("\n")))}`;
      return (section.match(/(?<=`)Onceward\w+/g) ?? []).map((alert) => `${alert} ${url}`);
    });
    const linked = alerts.map(({ alert, annotations }) => `${alert} ${annotations.runbook_url}`);
    expect(alerts.map(({ alert }) => alert)).toEqual(
      expect.arrayContaining(["OncewardShardDown", "OncewardInjectorAbsent"]),
    );
    expect(linked.toSorted()).toEqual(named.toSorted());
  });

  it("links to every procedure that rotates a secret", () => {
    const [_title, ...anchors] = ANCHORS.get("docs/reference/rotation.md") ?? [];
    const procedures = anchors.map((anchor) => `reference/rotation.md#${anchor}`);
    expect(procedures).toContain("reference/rotation.md#rotating-the-stores-password");
    expect(linksOf(runbook)).toEqual(expect.arrayContaining(procedures));
  });
});
