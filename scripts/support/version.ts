/** Finds the places that state onceward's own version. Versions of dependencies and in prose do not match. */
import { type SourceFile, sources } from "../../test/support/tree.ts";

export const VERSION = /\d+\.\d+\.\d+/;

/** The text that comes directly before the version, by kind of place. */
export const VERSION_PREFIXES: Readonly<Record<string, RegExp>> = {
  "npm manifest": /"name": "(?:onceward|@onceward\/client)",\s+"version": "/,
  "release file": /\bonceward(?:-client|-go|-java|-lib)?-/,
  "release URL": /\/releases\/download\/v/,
  "client constant": /\b(?:CLIENT_VERSION|ClientVersion) = "/,
  "sample response": /"sidecarVersion": ?"/,
  "Python project": /^name = "onceward"\nversion = "/,
  "Go requirement": /github\.com\/onceward\/onceward\/\S+[ @]v/,
  "Maven POM": /<artifactId>onceward[\w-]*<\/artifactId>\s+<version>/,
  "image tag or Maven coordinates": /[/:]onceward[a-z-]*:/,
  "image build argument": /--build-arg VERSION=/,
  "chart or chart dependency": /name: onceward(?:-lib)?\n(?:type: \w+\n)? *version: /,
  "chart's appVersion": /^appVersion: "/,
  "chart template": /define "onceward\.v1\.version" -\}\}\n/,
  "injector template": /^ {2}\},\n {2}"version": "/,
};

/** Matches the version itself after any of these prefixes. */
export function versionAfter(...prefixes: readonly RegExp[]): RegExp {
  return new RegExp(`(?<=${prefixes.map(({ source }) => source).join("|")})${VERSION.source}`, "gm");
}

/** The changelog, the page on upgrading and the recorded releases name earlier versions on purpose. */
export function versionedFiles(): SourceFile[] {
  const constants = sources("clients/**/{version.ts,_version.py,Version.java,Records.java}");
  const files = [...sources("**/*.{json,md,mod,go,xml,toml,yaml,tpl}"), ...constants];
  return files.filter(({ path }) => !/^(CHANGELOG\.md|docs\/upgrading\.md|test\/contract\/stored\/)/.test(path));
}
