/** The three kinds of traffic. */
import { Agent } from "node:http";
import { jsonOf, postEvent, sizeOf, type WebhookEvent } from "../inbox/traffic.ts";
import { grpcGuard } from "../load/grpc-work.ts";
import { type Guard, MIX_DUPLICATE_EVERY } from "../load/guard.ts";
import { httpGuard } from "../load/http-work.ts";
import { expectAnswer, type Work } from "../load/loops.ts";
import { DEADLINE_MS, randomKey } from "../load/payloads.ts";
import type { SoakSidecar } from "./sidecar.ts";
import type { Upstream } from "./upstream.ts";

export const KINDS = ["grpc", "guard", "inbox"] as const;
export type Kind = (typeof KINDS)[number];
export type Mix = Readonly<Record<Kind, Work>>;

const EVENT_BYTES = 1000;
/** More than one chunk, so that the embedded inbox writes a payload file. */
const LARGE_EVENT = { bytes: 400_000, every: 1000 } as const;
/**
 * The connections of each kind of HTTP traffic, used in turn so that their number is steady. Without a limit, a short
 * stall opens hundreds, and the run then measures the listener's accept queue. Waiting for one counts as latency.
 */
const POOL = { maxSockets: 64, scheduling: "fifo" } as const;

export function openMix({ address, http, retention }: SoakSidecar, upstream: Upstream): Mix {
  const guard = httpGuard(http, POOL);
  const checkedGuard: Guard<string> = {
    ...guard,
    firstCall: async (key, stopwatch) => void (await upstream.expect(key, () => guard.firstCall(key, stopwatch))),
  };
  const ageMsMax = retention.resultMs / 4;
  return {
    grpc: withDuplicates(grpcGuard(address, retention.resultMs), ageMsMax),
    guard: withDuplicates(checkedGuard, ageMsMax),
    inbox: withDuplicates(webhooks(`http://${http}/hooks`, upstream), ageMsMax),
  };
}

/** A first call lasts until the event is delivered, so that the peak rate builds no backlog. */
function webhooks(url: string, upstream: Upstream): Guard<WebhookEvent> {
  const agent = new Agent({ keepAlive: true, timeout: DEADLINE_MS, ...POOL });
  const [small, large] = [jsonOf(EVENT_BYTES), jsonOf(LARGE_EVENT.bytes)];
  let events = 0;
  return {
    newRequest: () => ({ id: randomKey(), body: ++events % LARGE_EVENT.every === 0 ? large : small }),
    async firstCall(event) {
      const bytes = await upstream.expect(event.id, () => postEvent(url, event, agent));
      expectAnswer("the size of a delivery", bytes, sizeOf(event));
    },
    duplicate: (event) => postEvent(url, event, agent),
  };
}

/** New requests, and duplicates of the last finished one. An older one than `ageMsMax` could expire on its way. */
function withDuplicates<Request>(guard: Guard<Request>, ageMsMax: number): Work {
  let last: { readonly request: Request; readonly sentAt: number } | undefined;
  let steps = 0;
  return {
    async step(stopwatch) {
      const now = performance.now();
      if (++steps % MIX_DUPLICATE_EVERY === 0 && last !== undefined && now - last.sentAt < ageMsMax) {
        return guard.duplicate(last.request, stopwatch);
      }
      const request = guard.newRequest();
      await guard.firstCall(request, stopwatch);
      last = { request, sentAt: now };
    },
  };
}
