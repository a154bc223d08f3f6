import { expect, it } from "vitest";
import { blockOf, blocksOf, page } from "../docs/followed.ts";
import { eventually } from "../support/eventually.ts";
import { reservePort } from "../support/ports.ts";
import { BUILDING, LANGUAGES, useClone } from "./run.ts";
import { SCENARIOS } from "./scenarios.ts";

const { start, example } = useClone();
const README = page("examples/checkout/README.md");

it.each(LANGUAGES)("the checkout in %s passes every scenario once", BUILDING, async (language) => {
  const { status, output } = await example(language, `--orders=${SCENARIOS.length}`, "--patience=300").ended;
  expect(status, output).toBe(0);
  expect(page("docs/checkout.md")).toContain(`# ${output.trimEnd().split("\n").at(-1)}`);
});

it("a copy runs outside the repository, as the README says", BUILDING, async () => {
  const copied = await start({}, "sh", "-ec", blocksOf(README, "copy").join("")).ended;
  expect(copied).toEqual({ status: 0, output: "" });
  const services = example("../shop/go", "--services");
  await expect.poll(services.output, BUILDING).toContain("export MAIL_URL");
  const port = String(await reservePort());
  const exports = services
    .output()
    .match(/^export .*\n/gm)
    ?.join("");
  const shop = start({ PORT: port }, "sh", "-ec", `${exports}exec ../shop/go/start`);

  const command = blockOf(README, "order").replace("8080", port).replace("curl", "curl --silent --fail");
  const order = async () => {
    const { output } = await start({}, "sh", "-c", command).ended;
    expect(output, shop.output()).toContain('"status":"paid"');
    return output;
  };
  expect(await eventually(order, { timeout: BUILDING.timeout / 2 })).toBe(await order());
  await expect.poll(services.output).toContain("The mail API sent");
  expect(services.output().match(/^Stripe executed .*amount=2400/gm)).toHaveLength(1);
});

it.each([
  ["go", "Install Go 1.27 or later"],
  ["java", "Install JDK 25 or later and Maven 3.10 or later"],
  ["python", "Install Python 3.15 or later with venv"],
  ["cobol", "cobol/start does not exist"],
])("says what is missing for %s before it starts anything", async (language, message) => {
  const { status, output } = await start({ PATH: "" }, process.execPath, "test/checkout/main.ts", language).ended;
  expect(output).toContain(message);
  expect(output).not.toContain("Starting");
  expect(status).toBe(2);
});
