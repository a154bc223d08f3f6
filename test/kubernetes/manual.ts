import { page } from "../docs/followed.ts";

const PAGES = ["docs/kubernetes.md", "charts/onceward-lib/README.md", "docs/reference/kubernetes.md"];

/** The text of all pages that have Kubernetes recipes. */
export const MANUAL = PAGES.map(page).join("\n");
