/** The servers of the client's page, as programs that ask themselves twice and end. */
import { exampleOf, page } from "../docs/followed.ts";

/** Sends the same charge twice, and prints what comes back. The servers share a sidecar, so each has its own key. */
const askTwice = (key: string, send = "fetch") => `
for (const _ of ["first", "again"]) {
  const headers = { "Content-Type": "application/json", "Idempotency-Key": "${key}", User: "ada" };
  const charge = { method: "POST", headers, body: '{"cents":100}' };
  const response = await ${send}(new Request(\`http://127.0.0.1:\${port}/charges\`, charge));
  console.log(response.status, await response.text(), response.headers.get("idempotent-replayed"));
}
`;
const PRINTED = 'charging 100\n201 {"charge":1} null\n201 {"charge":1} true\n';

const PAYMENTS = `
const message = <T>() => ({
  serialize: (value: T) => Buffer.from(JSON.stringify(value)),
  deserialize: (bytes: Buffer): T => JSON.parse(bytes.toString()),
});
const [asked, answered] = [message<{ paymentId: string }>(), message<{ receipt: string }>()];
const Payments = {
  charge: {
    path: "/pay.v1.Payments/Charge",
    requestStream: false,
    responseStream: false,
    requestSerialize: asked.serialize,
    requestDeserialize: asked.deserialize,
    responseSerialize: answered.serialize,
    responseDeserialize: answered.deserialize,
  },
};
`;

/** The database of the payment endpoints. The receipt is the number of rows. */
const DATABASE = `
import { Pool, type PoolClient } from "pg";
import { SCHEMA } from "@onceward/client";
type Order = { cents: number };
const db = new Pool({ allowExitOnIdle: true });
await db.query(SCHEMA + "; DROP TABLE IF EXISTS payments; CREATE TABLE payments (cents INT)");
async function debit(tx: PoolClient, { cents }: Order) {
  console.log("charging", cents);
  await tx.query("INSERT INTO payments VALUES ($1)", [cents]);
  return { charge: (await tx.query("SELECT FROM payments")).rowCount };
}
`;

/** What stands around each of them. */
const AROUND: Readonly<Record<string, { before?: string; after: string; prints: string }>> = {
  express: {
    before: `${DATABASE}declare global { namespace Express { interface Request { user: { id: string } } } }
const authenticate: express.RequestHandler = (request, _response, next) => {
  request.user = { id: "u1" };
  next();
};`,
    after: `await new Promise((resolve) => server.on("listening", resolve));
const { port } = server.address() as { port: number };
${askTwice("express")}server.close();\nserver.closeAllConnections();`,
    prints: PRINTED,
  },
  fastify: {
    before: `${DATABASE}declare module "fastify" { interface FastifyRequest { user: { id: string } } }
async function authenticate(request: import("fastify").FastifyRequest) {
  request.user = { id: "u1" };
}`,
    after: `const { port } = app.server.address() as { port: number };
${askTwice("fastify")}app.server.closeAllConnections();
await app.close();`,
    prints: PRINTED,
  },
  nest: {
    before: DATABASE,
    after: `import { Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
@Module({ controllers: [Charges] })
class App {}
const app = await NestFactory.create(App, { logger: ["error"], forceCloseConnections: true });
app.useGlobalGuards({ canActivate: (context) => Reflect.set(context.switchToHttp().getRequest(), "user", { id: 1 }) });
const { port } = (await app.listen(0, "127.0.0.1")).address();
${askTwice("nest")}await app.close();`,
    prints: PRINTED,
  },
  hono: {
    before: `${DATABASE}import { Hono } from "hono";
const app = new Hono<{ Variables: { user: string } }>().use((c, next) => (c.set("user", "u1"), next()));`,
    after: `const port = 0;${askTwice("hono", "app.fetch")}`,
    prints: PRINTED,
  },
  fetch: {
    before: `${DATABASE}const userOf = (request: Request) => request.headers.get("user");`,
    after: `const port = 0;${askTwice("fetch", "POST")}`,
    prints: PRINTED,
  },
  grpc: {
    before: `${PAYMENTS}const verifyToken = (token?: string) => (token === "Bearer t1" ? "tenant-1" : undefined);`,
    after: "server.forceShutdown();",
    prints: "",
  },
};

export interface ServedExample {
  readonly name: string;
  readonly program: string;
  readonly prints: string;
  readonly needsPostgres: boolean;
}

export function servedExamples(): readonly ServedExample[] {
  const text = page("clients/typescript/README.md") + page("clients/typescript/frameworks.md");
  const opened = exampleOf(text).split("\n\n").slice(0, 2).join("\n");
  return [...text.matchAll(/<!-- served: (\w+) -->\n```ts\n([\s\S]*?)```/g)].map(([, name = "", code = ""]) => {
    const around = AROUND[name];
    if (around === undefined) throw new Error(`nobody asks the server of ${name}`);
    const own = code.replace("8080", "0");
    const program = [opened, around.before, own, around.after, "onceward.close();\n"].join("\n");
    return { name, program, prints: around.prints, needsPostgres: program.includes(DATABASE) };
  });
}
