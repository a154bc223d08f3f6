import { join } from "node:path";
import { expect, it } from "vitest";
import { startReceiver } from "../support/otlp-receiver.ts";
import { freshFolder, killAll, startProcess } from "../support/sidecar.ts";
import { exampleOf, page, ROOT, run } from "./followed.ts";

it("docs/traces.md gives one trace across both processes, and none for an untraced call", async (context) => {
  const [receiver, folder] = [await startReceiver(), freshFolder()];
  context.onTestFinished(async () => {
    await killAll();
    await receiver.stop();
    folder.remove();
  });
  const guide = page("docs/traces.md").replaceAll("http://127.0.0.1:4318", receiver.httpUrl);
  const variables = /^ +(OTEL_.*) onceward serve$/m.exec(guide)?.[1] ?? "";
  const settings = Object.fromEntries(variables.split(" ").map((one) => one.split("=")));
  const { ready } = await startProcess({ ...settings, ONCEWARD_STORE: `embedded:${folder.path}` });
  const client = JSON.stringify(join(ROOT, "clients/typescript/src/index.ts"));
  const node = (script: string) =>
    run(process.execPath, ["--input-type=module", "-e", script.replace('"@onceward/client"', client)], {
      ONCEWARD_ADDRESS: ready.listen,
    });

  expect(await node(exampleOf(page("clients/typescript/README.md")))).toBe("charging\n100\n");
  const [, traceId] = /^trace (\w{32})\n$/.exec(await node(exampleOf(guide, "js"))) ?? [];

  const belowCheckout = () => {
    const checkout = receiver.spans.find(({ name }) => name === "checkout");
    return receiver.spans.filter(({ parentId }) => parentId === checkout?.spanId).map(({ name }) => name);
  };
  const calls = ["onceward.v1.IdempotencyService/Begin", "onceward.v1.IdempotencyService/Complete"];
  await expect.poll(belowCheckout).toEqual(calls);
  expect(new Set(receiver.spans.map((span) => span.traceId))).toEqual(new Set([traceId]));
});
