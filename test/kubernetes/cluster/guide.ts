import { blockOf } from "../../docs/followed.ts";
import { MANUAL } from "../manual.ts";

/** The code block of the Kubernetes pages that is marked with this name. */
export const block = (name: string): string => blockOf(MANUAL, name);
