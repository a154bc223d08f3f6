/**
 * The tests that each mutant has to fail. They run in Mocha, because Stryker then loads them once. With Vitest, it
 * starts a worker and loads the store again for every mutant.
 */
import { registerHooks } from "node:module";

const ADAPTER = import.meta.resolve("./vitest-on-mocha.ts");

registerHooks({
  resolve: (name, context, next) => next(name === "vitest" && context.parentURL !== ADAPTER ? ADAPTER : name, context),
});

for (const name of ["backoff", "fingerprint", "keep-result", "loss", "record", "result", "transition-context"]) {
  await import(`../../test/domain/${name}.test.ts`);
}
await import("../../test/store/redis/loss-rule.test.ts");
const { conformance, decisionCases } = await import("../../test/conformance/suite.ts");
const { openEmbedded } = await import("../../test/support/embedded-harness.ts");
conformance("embedded", () => openEmbedded(), decisionCases);
