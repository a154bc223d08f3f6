import { expect, it } from "vitest";
import { AUTHOR, compareAs, FILE } from "./notes.ts";
import type { Opened } from "./stored.cases.ts";

const pod = "shop-7d9c5b6f4-z9z8x";

/** Another build reads what `storeNotes` wrote. Define these cases before any that moves the clock. */
export function notesCases(on: () => Opened): void {
  it("lists the author of the notes, and finds no difference with equal settings", async () => {
    const { sidecars, findings } = await compareAs(on().serving, { pod });
    expect(sidecars).toContainEqual(
      expect.objectContaining({ name: `prod/${AUTHOR}`, version: "1.2.3", deployment: "shop" }),
    );
    expect(findings).toEqual([]);
  });

  it.each([
    ["deployment", { environment: { ONCEWARD_DEPLOYMENT: "portal" } }],
    ["http_namespace", { environment: { ONCEWARD_HTTP_NAMESPACE: "other" } }],
    ["retention", { environment: { ONCEWARD_RETENTION: "1h" } }],
    ["the target list of orders", { file: { ...FILE, topics: [{ name: "orders", targets: ["mail"] }] } }],
    ["the route POST /charges", { file: { ...FILE, http: { routes: [{ ...FILE.http.routes[0], operation: "x" }] } } }],
    ["the webhook /hooks/stripe", { file: { ...FILE, webhooks: [] } }],
  ])("finds in the notes that %s differs", async (name, changed) => {
    const { findings } = await compareAs(on().serving, { pod, ...changed });
    expect(findings.filter((finding) => finding.includes(name)).join()).toContain(AUTHOR);
  });
}
