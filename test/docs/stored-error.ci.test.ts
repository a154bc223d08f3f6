/** Follows "Presets" in docs/reference/configuration.md, after an upstream has refunded and disconnected. */
import { writeFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { labels, paste, startBeside } from "../cli/process.ts";
import { GUARD_CHOICES } from "../support/choices.ts";
import { openService } from "../support/guarded.ts";
import { reserveAddress } from "../support/ports.ts";
import { freshFolder } from "../support/sidecar.ts";
import { blockOf, page } from "./followed.ts";

const PAGE = page("docs/reference/configuration.md");

it("finds the record of a stored 502 under the preset stripe, which onceward list omits", async () => {
  const folder = freshFolder();
  const upstream = await openService((_, response) => response.destroy());
  const address = await reserveAddress();
  writeFileSync(`${folder.path}/onceward.yaml`, "http: { routes: [{ preset: stripe }] }");
  writeFileSync(`${folder.path}/scope.txt`, "Bearer sk_test_dummy\n");
  const sidecar = await startBeside({
    ONCEWARD_CONFIG: `${folder.path}/onceward.yaml`,
    ...GUARD_CHOICES,
    ONCEWARD_HTTP_LISTEN: address,
    ONCEWARD_HTTP_UPSTREAM: upstream.address,
    ONCEWARD_HTTP_NAMESPACE: "payments",
  });
  onTestFinished(() => Promise.all([sidecar.stop(), upstream.close()]).then(folder.remove));
  const option = /`(--scope-part \S+=)VALUE`/.exec(PAGE)?.[1];

  for (const [key, account] of [["own"], ["connected", "acct_1"]] as const) {
    const headers = { authorization: "Bearer sk_test_dummy", "idempotency-key": key };
    const init = { method: "POST", headers: { ...headers, ...(account && { "stripe-account": account }) } };
    // The retry waits until the first response is stored.
    for (const _ of ["first", "retry"]) {
      const response = await fetch(`http://${address}/v1/refunds`, init);
      expect([response.status, await response.text()]).toEqual([502, expect.stringContaining("operator")]);
    }
    const command = `KEY=${key}; ${blockOf(PAGE, "stored-error").trim()} ${account ? option + account : ""}`;
    const { stdout } = await paste(command, sidecar.address, folder.path);
    expect(labels(stdout)).toMatchObject({ key: expect.stringMatching(`:${key}$`), state: "SUCCEEDED" });
  }
  expect(upstream.seen).toHaveLength(2);
  expect(await sidecar.onceward("list", "--namespace", "payments", "--json")).toMatchObject({ code: 0, stdout: "" });
});
