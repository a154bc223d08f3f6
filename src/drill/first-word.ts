/**
 * Names a request to a dependency by its command. The first printable text of a request can be an argument or a
 * password, so a word is read only where a known framing puts the command. Other requests have no name.
 */

/** Enough for a command behind a statement's name and a comment, bytes. */
const START_BYTES = 1024;

const SQL = /^(?:[\s(]|\/\*(?:(?!\*\/).)*\*\/|--[^\n]*\n)*([a-z]{2,20})\b/is;
const REDIS = /^\*\d+\r\n\$\d+\r\n([a-z]{2,30})\r\n/i;
const HTTP = /^([A-Z]{3,10}) \S+ HTTP\/1\./;
/** SMTP and the like. */
const TEXT = /^([A-Z]{3,10}) /;
const MYSQL_QUERY = 0x03;
const MYSQL_PREPARE = 0x16;

/** Reads the requests of one connection. */
export class FirstWords {
  /** By the names of PostgreSQL's prepared statements, which later requests send instead of their text. */
  readonly #prepared = new Map<string, string | undefined>();
  /** A body follows a `100 Continue` like a request of its own, and may start with any word. */
  #isHttp = false;

  get isHttp(): boolean {
    return this.#isHttp;
  }

  of(request: Buffer): string | undefined {
    if (continuesMysqlExchange(request)) return undefined;
    const start = request.toString("latin1", 0, START_BYTES);
    this.#isHttp ||= HTTP.test(start);
    if (this.#isHttp) return HTTP.exec(start)?.[1];
    const word =
      mysqlWord(request, start) ?? this.#postgresWord(request, start) ?? (REDIS.exec(start) ?? TEXT.exec(start))?.[1];
    return word?.toUpperCase();
  }

  /** A message is a type, four bytes of length, and strings that end in a zero byte. */
  #postgresWord(request: Buffer, start: string): string | undefined {
    const [first = "", second = ""] = start.slice(5).split("\0", 2);
    switch (start.slice(0, 2)) {
      case "Q\0":
        return sqlWord(first);
      case "P\0":
        this.#prepared.set(first, sqlWord(second));
        return onlyPrepares(request) ? "PREPARE" : this.#prepared.get(first);
      case "B\0":
        return this.#prepared.get(second);
      default:
        return undefined;
    }
  }
}

/** A driver may prepare a statement in a step of its own, once per connection. Sync or Flush then precedes Execute. */
function onlyPrepares(request: Buffer): boolean {
  for (let at = 0; at + 5 <= request.length; at += 1 + request.readUInt32BE(at + 1)) {
    const type = request.toString("latin1", at, at + 1);
    if ("ESH".includes(type)) return type !== "E";
  }
  return false;
}

/** A packet with a sequence number above 0, such as a password. Its length can look like a PostgreSQL message type. */
function continuesMysqlExchange(request: Buffer): boolean {
  return request.length > 4 && request.readUIntLE(0, 3) === request.length - 4 && request[3] !== 0;
}

/** A command is three bytes of length, a zero, a type and the statement. Newer clients put `00 01` before that. */
function mysqlWord(request: Buffer, start: string): string | undefined {
  const isCommand = request.length > 5 && request.readUInt32LE(0) === request.length - 4;
  if (!isCommand || (request[4] !== MYSQL_QUERY && request[4] !== MYSQL_PREPARE)) return undefined;
  return sqlWord(start.slice(start.startsWith("\0\x01", 5) ? 7 : 5));
}

function sqlWord(statement: string): string | undefined {
  return SQL.exec(statement)?.[1];
}
