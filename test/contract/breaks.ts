/** The deliberate breaks of the clients' APIs since the latest release. See README.md. */
import listed from "./breaks.json" with { type: "json" };

export const BREAKS: Readonly<Record<keyof typeof listed, readonly string[]>> = listed;

export const HOW_TO_BREAK =
  "If users gain from this break, add its name to test/contract/breaks.json and its upgrade step to CHANGELOG.md";

/** The findings of an API comparison that name no deliberate break. Indented lines continue a finding. */
export function unlistedBreaks(language: keyof typeof BREAKS, report: string): string[] {
  const findings = report.split(/\n(?! )/).filter(Boolean);
  return findings.filter((finding) => !BREAKS[language].some((name) => finding.includes(name)));
}
