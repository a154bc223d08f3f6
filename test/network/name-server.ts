import type { Socket } from "node:dgram";

const HEADER_BYTES = 12;
const [A, AAAA] = [1, 28];

/** Answers address queries for the names that it was given. Other names and types, such as TXT, get no response. */
export class NameServer {
  /** The IPv4 address of each name. */
  readonly addresses = new Map<string, string>();
  /** The name of each query for an IPv4 address. */
  readonly asked: string[] = [];
  readonly #socket: Socket;

  constructor(socket: Socket) {
    this.#socket = socket.on("message", (query, { port, address }) => {
      const response = this.#respond(query);
      if (response !== undefined) socket.send(response, port, address);
    });
  }

  close(): void {
    this.#socket.close();
  }

  #respond(query: Buffer): Buffer | undefined {
    const labels: string[] = [];
    let at = HEADER_BYTES;
    for (let length = query.readUInt8(at++); length > 0; length = query.readUInt8(at++)) {
      labels.push(query.toString("latin1", at, at + length));
      at += length;
    }
    const name = labels.join(".").toLowerCase();
    const type = query.readUInt16BE(at);
    if (type === A) this.asked.push(name);
    const address = this.addresses.get(name);
    if (address === undefined || (type !== A && type !== AAAA)) return undefined;
    const header = Buffer.from(`${query.toString("hex", 0, 2)}85800001000${type === A ? 1 : 0}00000000`, "hex");
    // The answer points to the question's name, and has a time to live of 0.
    const answer = [Buffer.from("c00c00010001000000000004", "hex"), Buffer.from(address.split(".").map(Number))];
    return Buffer.concat([header, query.subarray(HEADER_BYTES, at + 4), ...(type === A ? answer : [])]);
  }
}
