/** A proxy that makes a real broker reject compressed batches, with the error code of Event Hubs Standard. */
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";

const PRODUCE = 0;
const UNSUPPORTED_FOR_MESSAGE_FORMAT = 43;
/** Offsets in a record batch. */
const BATCH = { crc: 17, attributes: 21 };
const CODEC_BITS = 7;

/** Calls `handle` with each whole message, including its length prefix. */
function onFrames(socket: Socket, handle: (frame: Buffer) => void): void {
  let rest = Buffer.alloc(0);
  socket.on("data", (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 4 && rest.length >= 4 + rest.readInt32BE()) {
      const frame = rest.subarray(0, 4 + rest.readInt32BE());
      rest = rest.subarray(frame.length);
      handle(frame);
    }
  });
}

/** Skips one topic with one partition, up to and including its index. Needs version 9 or later. */
function afterPartition(frame: Buffer, topicsAt: number, version: number): number {
  const nameOrIdBytes = version >= 13 ? 16 : frame.readUInt8(topicsAt + 1);
  return topicsAt + 1 + nameOrIdBytes + 1 + 4;
}

/** The offset of the batch in a Produce request without a transaction. */
function batchAt(request: Buffer, version: number): number {
  const afterClientId = 14 + Math.max(0, request.readInt16BE(12));
  let at = afterPartition(request, afterClientId + 8, version); // tags, transactional id, acks and timeout
  while (request.readUInt8(at) >= 128) at++; // the batch's length, as a varint
  return at + 1;
}

/** A broker's address as responses advertise it: the host, and then the port. */
function advertised(port: number): Buffer {
  return Buffer.concat([Buffer.from("127.0.0.1"), Buffer.of(0, 0, port >> 8, port & 255)]);
}

export async function rejectCompression(brokerAddress: string) {
  const brokerPort = Number(brokerAddress.split(":")[1]);
  const sockets: Socket[] = [];
  let rejections = 0;
  const server = createServer((client) => {
    const broker = connect(brokerPort, "127.0.0.1");
    sockets.push(client, broker);
    client.on("error", () => {}).on("close", () => broker.destroy());
    broker.on("error", () => {}).on("close", () => client.destroy());
    /** The version of each rejected request, by its correlation id. */
    const rejected = new Map<number, number>();
    onFrames(client, (request) => {
      const version = request.readInt16BE(6);
      const at = request.readInt16BE(4) === PRODUCE ? batchAt(request, version) : undefined;
      if (at !== undefined && (request.readInt16BE(at + BATCH.attributes) & CODEC_BITS) !== 0) {
        request.writeInt32BE(~request.readInt32BE(at + BATCH.crc), at + BATCH.crc); // The broker then stores nothing.
        rejected.set(request.readInt32BE(8), version);
        rejections++;
      }
      broker.write(request);
    });
    onFrames(broker, (response) => {
      const version = rejected.get(response.readInt32BE(4));
      if (version !== undefined)
        response.writeInt16BE(UNSUPPORTED_FOR_MESSAGE_FORMAT, afterPartition(response, 9, version));
      const at = response.indexOf(advertised(brokerPort));
      if (at !== -1) advertised(port).copy(response, at);
      client.write(response);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as { port: number };
  return {
    address: `127.0.0.1:${port}`,
    rejections: () => rejections,
    close(): void {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
