import { pairedRatios, type Spread, spread } from "../statistics.ts";
import { decimals, table } from "../table.ts";
import type { Way } from "./caller.ts";
import type { Language } from "./languages.ts";

/** Callers at once in one process: one who waits for each answer, and as many as a busy service has. */
export const CALLERS = [1, 64] as const;

/** What a pair took in one burst. */
export interface Cost {
  readonly round: number;
  readonly language: Language;
  readonly way: Way;
  readonly callers: number;
  /** Processor time of the calling process. */
  readonly us: number;
}

/** What a pair costs with a client, divided by what it costs otherwise; paired by round. */
export interface Comparison {
  readonly language: Language;
  readonly callers: number;
  readonly clientUs: Spread;
  readonly toStub: Spread;
  readonly toRedis: Spread;
}

export function compare(costs: readonly Cost[], language: Language): Comparison[] {
  return CALLERS.map((callers) => {
    const inOrder = (way: Way) =>
      costs
        .filter((one) => one.language === language && one.way === way && one.callers === callers)
        .map(({ us }) => us);
    const client = inOrder("client");
    return {
      language,
      callers,
      clientUs: spread(client),
      toStub: spread(pairedRatios(client, inOrder("stub"))),
      toRedis: spread(pairedRatios(client, inOrder("redis"))),
    };
  });
}

/** The comparison with the stub that is worst for a client. */
export function dearest(comparisons: readonly Comparison[]): Spread {
  return comparisons.map(({ toStub }) => toStub).toSorted((a, b) => b.median - a.median)[0] ?? spread([]);
}

export function comparisonTable(comparisons: readonly Comparison[]): string {
  const rows = comparisons.map(({ language, callers, toStub, toRedis }) => [
    language,
    String(callers),
    decimals(toStub.median, 2),
    `${decimals(toStub.lowerQuartile, 2)}–${decimals(toStub.upperQuartile, 2)}`,
    decimals(toRedis.median, 1),
  ]);
  return table(["client", "callers", "vs generated stub", "quartiles", "vs direct Redis"], rows);
}
