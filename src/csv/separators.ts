/** By name. A file with one column has no separator. The tab comes first for it, because cells rarely contain one. */
export const SEPARATORS = { tab: "\t", comma: ",", semicolon: ";", pipe: "|" } as const;

export type Separator = keyof typeof SEPARATORS;
