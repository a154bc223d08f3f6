/** A load process: makes the calls that its parent orders, and answers what they came to. Ends with its parent. */
import { runAtRate, runLoops, type Work } from "./loops.ts";
import type { Answer, Order, Workload } from "./protocol.ts";

const works = new Map<string, Work>();

/** Only the client that is used is loaded. */
async function open(workload: Workload): Promise<Work> {
  switch (workload.client) {
    case "grpc": {
      const { grpcWork } = await import("./grpc-work.ts");
      return grpcWork(workload.address, workload.calls, workload.isOrdered);
    }
    case "library": {
      const { libraryWork } = await import("./library-work.ts");
      return libraryWork(workload.address, workload.calls, workload.resultBytes);
    }
    case "library-old-keys": {
      const { oldKeysWork } = await import("./library-work.ts");
      return oldKeysWork(workload.address, workload.records);
    }
    case "http": {
      const { httpWork } = await import("./http-work.ts");
      return httpWork(workload.address, workload.calls);
    }
  }
}

async function carryOut(order: Order): Promise<Answer> {
  const { id } = order;
  if (order.order === "prepare") {
    const work = await open(order.workload);
    await work.prepare?.();
    works.set(order.variant, work);
    return { id };
  }
  const work = works.get(order.variant);
  if (work === undefined) throw new Error(`${order.variant} was not prepared`);
  return { id, burst: await (order.order === "burst" ? runLoops(work, order) : runAtRate(work, order)) };
}

function whyNot(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

process.on("message", (order: Order) => {
  carryOut(order).then(
    (answer) => process.send?.(answer),
    (error) => process.send?.({ id: order.id, error: whyNot(error) } satisfies Answer),
  );
});
process.on("disconnect", () => process.exit());
