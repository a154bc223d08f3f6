/** The Next.js and Prisma application of the fault matrix, and routes that respond by throwing. */
import { openOnceward } from "@onceward/client";
import { attemptOf, idempotencyKey } from "@onceward/client/fetch";
import { PrismaPg } from "@prisma/adapter-pg";
import { notFound, redirect } from "next/navigation";
import { PrismaClient } from "../../../../postgresql/client.ts";

const { MATRIX_URL } = process.env;
const onceward = openOnceward();
const transactionOptions = { maxWait: 60_000, timeout: 60_000 };
const prisma = new PrismaClient({ adapter: new PrismaPg({ max: 24 }), transactionOptions });

async function step(name, { ref }) {
  const { status } = await fetch(`${MATRIX_URL}/step/${name}/${ref}`, { method: "POST" });
  if (status !== 200) throw new Error(`${name} failed with ${status}`);
}

async function write(tx, order) {
  await step("before-write", order);
  const { id } = await tx.payment.create({ data: order });
  await step("after-write", order);
  return Number(id);
}

async function receipt(order, id) {
  await step("after-once", order);
  return { id };
}

const json = (handler) => async (request) => Response.json(await handler(await request.json(), request));
const userOf = (request) => request.headers.get("x-user");
const guard = idempotencyKey(onceward, userOf);
const repeatable = idempotencyKey(onceward, userOf, { repeatable: true });

const routes = {
  payments: repeatable(
    json(async (order, request) => receipt(order, await attemptOf(request).inTx(prisma, (tx) => write(tx, order)))),
  ),
  nested: json((order) =>
    prisma.$transaction(async (tx) => {
      const effect = (attempt) => attempt.onceIn(tx, () => write(tx, order));
      return receipt(order, await onceward.once("nested", order.ref, effect, { repeatable: true }));
    }),
  ),
  provider: json(({ ref }) => {
    const url = `${MATRIX_URL}/provider/${ref}`;
    const charge = async () => (await fetch(url, { method: "POST", signal: AbortSignal.timeout(1000) })).json();
    const ask = async () => {
      const response = await fetch(url);
      return response.status === 404 ? { happened: false } : { happened: true, result: await response.json() };
    };
    return onceward.once("provider", ref, charge, { ask });
  }),
  control: json(async (order) => receipt(order, await prisma.$transaction((tx) => write(tx, order)))),
  redirect: guard(json(async (order) => redirect(`/receipts/${await write(prisma, order)}`))),
  "not-found": guard(json((order) => write(prisma, order).then(notFound))),
  "redirect-in-tx": guard(
    json((order, request) => attemptOf(request).inTx(prisma, async (tx) => redirect(`/${await write(tx, order)}`))),
  ),
};

export async function POST(request, { params }) {
  return routes[(await params).route](request);
}
