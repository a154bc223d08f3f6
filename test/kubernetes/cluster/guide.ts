import { blockOf, page } from "../../docs/followed.ts";

/** The code block of docs/kubernetes.md that is marked with this name. */
export const block = (name: string): string => blockOf(page("docs/kubernetes.md"), name);
