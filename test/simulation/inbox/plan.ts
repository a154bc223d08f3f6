/** The events of the inbox drill and the order in which they are sent. The same seed gives the same plan. */
import { loadPayloads, seeded } from "../../../src/demo/webhooks.ts";

export interface DrillEvent {
  readonly id: number;
  /** GitHub's event type, such as `issues`. */
  readonly type: string;
  /** A real payload without its closing brace. Events share these, so 100 000 of them fit into memory. */
  readonly head: Buffer;
  /** Undefined for an unordered event. */
  readonly stream: number | undefined;
  readonly sequence: number;
}

export interface Send {
  readonly event: DrillEvent;
  readonly isLastCopy: boolean;
}

const COPIES_MAX = 3;
const STREAM_LENGTH_MAX = 10;
/** The share of streams that are replaced by unordered events. */
const UNORDERED_SHARE = 0.4;
/** How many events later than its turn a copy can be sent. */
const SHUFFLE_WINDOW_MAX = 2000;

export function makePlan(seed: number, count: number): { events: DrillEvent[]; sends: Send[] } {
  const random = seeded(seed);
  const below = (limit: number) => Math.floor(random() * limit);
  const payloads = loadPayloads().map(({ name, body }) => ({
    type: name.replace(/\..*/, ""),
    head: Buffer.from(body.slice(0, -1)),
  }));
  const events: DrillEvent[] = [];
  while (events.length < count) {
    const stream = random() < UNORDERED_SHARE ? undefined : events.length;
    const length = Math.min(1 + below(STREAM_LENGTH_MAX), count - events.length);
    for (let sequence = 1; sequence <= length; sequence++) {
      events.push({ id: events.length, stream, sequence, ...payloads[below(payloads.length)]! });
    }
  }
  const window = Math.min(count / 4, SHUFFLE_WINDOW_MAX);
  const sends = events.flatMap((event) => {
    const times = Array.from({ length: 1 + below(COPIES_MAX) }, () => event.id + random() * window);
    return times.map((at) => ({ at, event, isLastCopy: at === Math.max(...times) }));
  });
  return { events, sends: sends.sort((a, b) => a.at - b.at) };
}

/** The payload with one added field, `drill`, which has the event's id and its position in a stream. */
export function bodyOf({ id, head, stream, sequence }: DrillEvent): Buffer {
  const drill = stream === undefined ? { id } : { stream, sequence, id };
  return Buffer.concat([head, Buffer.from(`,"drill":${JSON.stringify(drill)}}`)]);
}

export function idIn(body: Buffer): number {
  return Number(/"id":(\d+)\}\}$/.exec(body.subarray(-32).toString())?.[1]);
}
