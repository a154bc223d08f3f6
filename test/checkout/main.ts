/** `npm run example:checkout`: runs the trial, or starts the services that a checkout needs. */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { ROOT } from "../../scripts/support/run.ts";
import { hasJava, JAVA_TOOLS, linkPostgres } from "../../scripts/support/system-programs.ts";
import { freshFolder } from "../support/sidecar.ts";
import { startStripe } from "../support/stripe.ts";
import { POSTGRES_MAJOR_MIN } from "../support/tools.ts";
import { openMailApi } from "./mail-api.ts";
import { SCENARIOS } from "./scenarios.ts";
import { startShopDatabase, startSidecar } from "./services.ts";
import { runTrial } from "./trial.ts";

const USAGE = `Usage: npm run example:checkout -- [typescript | python | go | java | FOLDER] [options]

Runs the example, or your copy in FOLDER, through provider faults and crashes.

  --orders N     the number of orders, at least ${SCENARIOS.length} (default 60)
  --seed N       selects the orders and their faults (default 1)
  --patience S   fail after this many seconds without progress (default 120)
  --services     only start PostgreSQL, a sidecar and the stand-ins, and print their variables`;

function runs(program: string, ...args: readonly string[]): string | undefined {
  const { status, stdout } = spawnSync(program, args, { encoding: "utf8" });
  return status === 0 ? stdout : undefined;
}

const TOOLCHAINS: Readonly<Record<string, { isInstalled(): boolean; readonly name: string }>> = {
  typescript: { isInstalled: () => true, name: "Node" },
  python: {
    isInstalled: () => runs("python3", "-c", "import ensurepip, sys; assert sys.version_info >= (3, 15)") !== undefined,
    name: "Python 3.15 or later with venv",
  },
  go: {
    isInstalled: () => Number(/ go1\.(\d+)/.exec(runs("go", "version") ?? "")?.[1]) >= 27,
    name: "Go 1.27 or later (https://go.dev/dl/)",
  },
  java: {
    isInstalled: hasJava,
    name: JAVA_TOOLS,
  },
};

function exit(message: string, status = 2): never {
  (status === 0 ? console.log : console.error)(message);
  process.exit(status);
}

function readArguments() {
  const text = (value: string) => ({ type: "string", default: value }) as const;
  const flag = { type: "boolean" } as const;
  const options = { orders: text("60"), seed: text("1"), patience: text("120"), services: flag, help: flag };
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    return exit(`${(error as Error).message}\n\n${USAGE}`);
  }
}

function readNumber(name: "orders" | "seed" | "patience", min: number): number {
  const value = Number(values[name]);
  if (!Number.isInteger(value) || value < min) exit(`--${name} is ${values[name]}: pass an integer of at least ${min}`);
  return value;
}

/** Serves without faults, and prints each payment and mail. */
async function serve(folder: string, signal: AbortSignal): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const database = await startShopDatabase(cleanup, join(folder, "../schema.sql"));
  const sidecar = await startSidecar(cleanup);
  const stripe = await startStripe({
    async onPayment(parameters, _key, { url }) {
      const id = `${url === "/v1/refunds" ? "re" : "pi"}_${stripe.payments}`;
      console.log(`Stripe executed ${url} as ${id}: ${decodeURIComponent(String(parameters))}`);
      return id;
    },
  });
  cleanup.defer(stripe.close);
  const mail = await openMailApi(cleanup, async (sent) => {
    console.log(`The mail API sent ${JSON.stringify(sent)}`);
    return 200;
  });
  await mail.listen();
  console.log(`Paste this into another terminal, and run ${join(folder, "start")} there. Ctrl-C deletes the data.

export DATABASE_URL=${database.url}
export ONCEWARD_ADDRESS=${sidecar.address}
export STRIPE_URL=${stripe.url}
export MAIL_URL=${mail.url}
`);
  if (!signal.aborted) await once(signal, "abort");
}

async function tryCheckout(folder: string, signal: AbortSignal): Promise<boolean> {
  const [orders, seed] = [readNumber("orders", SCENARIOS.length), readNumber("seed", 0)];
  const patienceMs = readNumber("patience", 1) * 1000;
  const logs = freshFolder();
  const report = (line: string) => console.log(`${process.uptime().toFixed(1).padStart(6)} s  ${line}`);
  const options = { folder, orders, seed, patienceMs, logs: logs.path, report, signal };
  const { summary, violations } = await runTrial(options).catch((error: Error) => {
    return { summary: [], violations: [signal.aborted ? "interrupted" : error.message] };
  });
  console.log(["", ...summary, ""].join("\n"));
  if (violations.length > 0) {
    console.log(`${violations.join("\n")}\nFAILED with seed ${seed}. The replicas' output is in ${logs.path}`);
    return false;
  }
  logs.remove();
  console.log("PASSED: charges equal paid orders, the stock is exact, and no mail was sent twice");
  return true;
}

const { values, positionals } = readArguments();
if (values.help || positionals.length > 1) exit(USAGE, values.help ? 0 : 2);
const [target = "typescript"] = positionals;
// npm runs a script in the package's folder, and keeps the user's in INIT_CWD.
const folder = Object.hasOwn(TOOLCHAINS, target)
  ? join(ROOT, "examples/checkout", target)
  : resolve(process.env.INIT_CWD ?? "", target);
for (const file of [join(folder, "start"), join(folder, "../schema.sql")]) {
  if (!existsSync(file)) exit(`${file} does not exist\n\n${USAGE}`);
}
const language = basename(folder);
const toolchain = !values.services && Object.hasOwn(TOOLCHAINS, language) ? TOOLCHAINS[language] : undefined;
const missing = [
  ...(toolchain?.isInstalled() === false ? [toolchain.name] : []),
  ...(linkPostgres() ? [] : [`PostgreSQL ${POSTGRES_MAJOR_MIN} or later (on Debian: apt-get install postgresql)`]),
];
if (missing.length > 0) exit(missing.map((name) => `Install ${name}.`).join("\n"));

const interrupted = new AbortController();
for (const name of ["SIGINT", "SIGTERM"]) process.on(name, () => interrupted.abort());
if (values.services) await serve(folder, interrupted.signal);
else process.exit((await tryCheckout(folder, interrupted.signal)) ? 0 : 1);
