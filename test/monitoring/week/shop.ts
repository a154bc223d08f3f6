/** The tutorial's Express and FastAPI programs, each with a second route that has the default policy, and customers. */

import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { CLIENT, pythonWithTools } from "../../clients/python/python.ts";
import { page, ROOT } from "../../docs/followed.ts";
import { eventually } from "../../support/eventually.ts";
import { reservePort } from "../../support/ports.ts";
import { type SidecarProcess, spawnSidecar } from "../../support/sidecar.ts";

export const POLL = { timeout: 90_000, interval: 100 };
const TUTORIAL = page("docs/tutorial.md");
const TOKEN = "tutorial-token";

export const TABLES = /<<'SQL'\n([\s\S]*?)\nSQL/.exec(TUTORIAL)?.[1] ?? "";

const EXPRESS_ROUTE = `
app.post("/orders/:id/charge", idempotent({ namespace: "payments", leaseMs: 5000 }), async (request, response) => {
  if (process.env.BUG) request.body.missing.field;
  await pool.query(INSERT, [request.customer, request.body.reference, request.body.cents]);
  response.status(201).json({});
});
`;

const FASTAPI_ROUTE = `
async def payout(body: Payment, customer: Annotated[str, Depends(authenticate)]) -> dict[str, int]:
    if os.environ.get("BUG"):
        raise TypeError("a bad deploy")
    async with await psycopg.AsyncConnection.connect(os.environ["DATABASE_URL"]) as db:
        await db.execute(INSERT, (customer, body.reference, body.cents))
    return {}

plain = onceward.fastapi.route(client, scope=authenticate, required=True, namespace="payments", lease_time=5)
app.router.add_api_route("/orders/{id}/payout", payout, methods=["POST"], status_code=201, route_class_override=plain)
`;

/** @param bug for a bad deploy: replaces the tutorial's crash after the commit with an exception */
function program(name: string, bug?: readonly [crash: string, exception: string]): string {
  const text =
    new RegExp(`<!-- tutorial: \\w+ ${name} -->\\n\`\`\`\\w+\\n([\\s\\S]*?)\`\`\``).exec(TUTORIAL)?.[1] ?? "";
  return bug === undefined ? text : text.replace(...bug);
}

/** Makes the TypeScript client's sources importable under the package's name. */
export function installPackages(folder: string): void {
  const client = join(folder, "node_modules/@onceward/client");
  mkdirSync(client, { recursive: true });
  const exports = { ".": "./index.mjs", "./express": "./express.mjs" };
  writeFileSync(join(client, "package.json"), JSON.stringify({ exports }));
  for (const name of ["index", "express"]) {
    const source = pathToFileURL(join(ROOT, `clients/typescript/src/${name}.ts`));
    writeFileSync(join(client, `${name}.mjs`), `export * from "${source}";`);
  }
  for (const name of ["express", "pg"])
    symlinkSync(join(ROOT, "node_modules", name), join(folder, "node_modules", name));
}

export interface Deployment {
  readonly processes: readonly SidecarProcess[];
  readonly ports: { readonly express: number; readonly fastapi: number };
}

/** Starts both programs on new ports, and resolves when they respond. */
export async function deploy(
  folder: string,
  given: Readonly<Record<string, string>>,
  hasBug = false,
): Promise<Deployment> {
  const ports = { express: await reservePort(), fastapi: await reservePort() };
  const name = `server${ports.express}`;
  const js = program("server.mjs", hasBug ? ['process.kill(process.pid, "SIGKILL")', "null.field"] : undefined);
  const py = program("server.py", hasBug ? ["os.kill(os.getpid(), signal.SIGKILL)", "raise TypeError"] : undefined);
  const routes = js.replace("app.use(idempotencyErrors);", (last) => EXPRESS_ROUTE + last);
  writeFileSync(join(folder, `${name}.mjs`), routes.replace("8000", String(ports.express)));
  writeFileSync(join(folder, `${name}.py`), py + FASTAPI_ROUTE);
  const env = { ...given, ...CLIENT, API_TOKEN: TOKEN, ...(hasBug && { BUG: "1", CRASH: "1" }) };
  const uvicorn = ["-m", "uvicorn", `${name}:app`, "--app-dir", folder, "--port", String(ports.fastapi)];
  const processes = [
    spawnSidecar(env, [process.execPath, join(folder, `${name}.mjs`)]),
    spawnSidecar(env, [await pythonWithTools(), ...uvicorn]),
  ];
  await eventually(() => isServing({ processes, ports }), POLL).catch((cause: unknown) => {
    throw new Error(processes.map(({ stderr }) => stderr()).join("\n"), { cause });
  });
  return { processes, ports };
}

export async function isServing({ ports }: Deployment): Promise<boolean> {
  return (await Promise.all(Object.values(ports).map((port) => post(port, "/", "")))).every((status) => status > 0);
}

export const ROUTES = [
  { app: "express", path: "/payments" },
  { app: "fastapi", path: "/payments" },
  { app: "express", path: "/orders/ID/charge" },
  { app: "fastapi", path: "/orders/ID/payout" },
] as const;

type Route = (typeof ROUTES)[number];

export interface Payment {
  /** The order's id, which is also the Idempotency-Key. It starts with the name of the event. */
  readonly order: string;
  readonly route: Route;
  /** Of the latest response; 0 if there was none. */
  status: number;
}

export class Customers {
  readonly payments: Payment[] = [];
  deployment: Deployment;

  constructor(deployment: Deployment) {
    this.deployment = deployment;
  }

  pay(event: string, route: Route, signal?: AbortSignal): Promise<Payment> {
    const payment = { order: `${event}-${this.payments.length}`, route, status: 0 };
    this.payments.push(payment);
    return this.send(payment, signal);
  }

  async send(payment: Payment, signal?: AbortSignal): Promise<Payment> {
    const { order, route } = payment;
    payment.status = await post(this.deployment.ports[route.app], route.path.replace("ID", order), order, signal);
    return payment;
  }

  /** Keeps one customer paying on each route while `act` runs. */
  async during(event: string, act: () => Promise<void>): Promise<void> {
    let isOver = false;
    const traffic = ROUTES.map(async (route) => {
      while (!isOver) await this.pay(event, route).then(() => sleep(200));
    });
    await act().finally(() => (isOver = true));
    await Promise.all(traffic);
  }
}

function post(port: number, path: string, order: string, signal?: AbortSignal): Promise<number> {
  const headers = { authorization: `Bearer ${TOKEN}`, "idempotency-key": order, "content-type": "application/json" };
  return new Promise((resolve) => {
    request({ host: "127.0.0.1", port, path, method: "POST", headers, agent: false, signal }, (response) => {
      resolve(response.resume().statusCode ?? 0);
    })
      .on("error", () => resolve(0))
      .end(JSON.stringify({ reference: order, cents: 100 }));
  });
}
