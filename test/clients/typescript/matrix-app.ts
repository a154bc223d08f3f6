/** The NestJS and TypeORM application of the fault matrix. */
import "reflect-metadata";
import { NestFactory } from "@nestjs/core";
import type { Request } from "express";
import { DataSource, type EntityManager, EntitySchema } from "typeorm";
import { type Fate, openOnceward, SCHEMA } from "../../../clients/typescript/src/index.ts";
import { attemptOf, idempotencyKey } from "../../../clients/typescript/src/nest.ts";
import { AUTHENTICATION, moduleOf } from "./nest-module.ts";

interface Order {
  readonly ref: string;
  readonly cents: number;
}

const Payment = new EntitySchema<Order & { id: string }>({
  name: "payments",
  columns: { id: { type: "bigint", primary: true, generated: true }, ref: { type: "text" }, cents: { type: "int" } },
});
const { MATRIX_URL } = process.env;
const onceward = openOnceward();
const dataSource = await new DataSource({ type: "postgres", entities: [Payment], poolSize: 24 }).initialize();
await dataSource.query(SCHEMA);

async function step(name: string, { ref }: Order): Promise<void> {
  const { status } = await fetch(`${MATRIX_URL}/step/${name}/${ref}`, { method: "POST" });
  if (status !== 200) throw new Error(`${name} failed with ${status}`);
}

async function write(manager: EntityManager, order: Order): Promise<number> {
  await step("before-write", order);
  const { id } = await manager.getRepository(Payment).save({ ...order });
  await step("after-write", order);
  return Number(id);
}

async function receipt(order: Order, id: number): Promise<object> {
  await step("after-once", order);
  return { id };
}

function provider({ body }: Request): Promise<unknown> {
  const url = `${MATRIX_URL}/provider/${body.ref}`;
  const charge = async () => (await fetch(url, { method: "POST", signal: AbortSignal.timeout(1000) })).json();
  const ask = async (): Promise<Fate<unknown>> => {
    const response = await fetch(url);
    return response.status === 404 ? { happened: false } : { happened: true, result: await response.json() };
  };
  return onceward.once("provider", body.ref, charge, { ask });
}

const routes = moduleOf({
  provider,
  async payments(request) {
    return receipt(request.body, await attemptOf(request)!.inTx(dataSource, (manager) => write(manager, request.body)));
  },
  nested: ({ body }) =>
    dataSource.transaction(async (manager) => {
      const effect = () => write(manager, body);
      const id = await onceward.once("nested", body.ref, (attempt) => attempt.onceIn(manager, effect), {
        repeatable: true,
      });
      return receipt(body, id);
    }),
  control: async ({ body }) => receipt(body, await dataSource.transaction((manager) => write(manager, body))),
});
const app = await NestFactory.create(routes, { logger: ["error"] });
app.useGlobalGuards(AUTHENTICATION);
app.useGlobalInterceptors(idempotencyKey(onceward, (request) => request.user.id, { repeatable: true }));
const server = await app.listen(0, "127.0.0.1");
console.log(`listening ${server.address().port}`);
