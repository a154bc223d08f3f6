import { page } from "../docs/followed.ts";

const PAGES = ["docs/kubernetes.md", "charts/onceward-lib/README.md", "docs/reference/kubernetes.md"];

/** The text of all pages that have Kubernetes recipes. */
export const MANUAL = PAGES.map(page).join("\n");

/** What the steps from 0.11.0 add to `helm upgrade`. */
export const BRIDGE = /add `(--set-literal [^`]+)` to `helm upgrade`/.exec(MANUAL)?.[1] ?? "--missing";
