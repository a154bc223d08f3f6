/** The inbox's connections. Each is opened only when needed, and the inbox also works if none can be. */
import { monotonicMs } from "../../../base/clock.ts";
import type { Channel, Connection } from "../connection.ts";
import { codeOf } from "../errors.ts";
import type { Session } from "../session.ts";

/** Sources that can work at the same time. */
const CONNECTIONS_MAX = 4;
/** Polls are short, so this many share a connection. Any other work fills one. */
const CAPACITY = 32;
/** How long no further connection is tried after the server has rejected one, ms. */
const RETRY_MS = 5000;

interface Member {
  readonly connection: Connection;
  load: number;
}

export class Pool {
  readonly #session: Session;
  readonly #members: readonly Member[];
  /** For events of several chunks, which would delay the others. */
  readonly #forUploads: Member;
  #mayOpenAt = 0;
  readonly polls = this.#channel(1, () => this.#withRoom(1));
  readonly work = this.#channel(CAPACITY, () => this.#withRoom(CAPACITY));
  readonly uploads = this.#channel(CAPACITY, () => this.#forUploads);

  constructor(session: Session) {
    const member = (): Member => ({ connection: session.newConnection(), load: 0 });
    this.#session = session;
    this.#members = Array.from({ length: CONNECTIONS_MAX }, member);
    this.#forUploads = member();
  }

  #withRoom(load: number): Member {
    return this.#members.find((one) => one.load + load <= CAPACITY) ?? this.#members.reduce(lessUsed);
  }

  #channel(load: number, choose: () => Member): Channel {
    const use = async <Result>(act: (connection: Connection) => Promise<Result>): Promise<Result> => {
      let member = choose();
      member.load += load;
      try {
        if (!member.connection.isOpen && !(await this.#open(member.connection))) {
          member.load -= load;
          member = this.#substitute();
          member.load += load;
        }
        return await act(member.connection);
      } finally {
        member.load -= load;
      }
    };
    return {
      query: (text, values) => use((connection) => connection.query(text, values)),
      transaction: (work, first) => use((connection) => connection.transaction(work, first)),
    };
  }

  /** Returns false if the server or a pooler is up, but accepts no further connection. */
  async #open(connection: Connection): Promise<boolean> {
    if (monotonicMs() < this.#mayOpenAt) return false;
    try {
      await connection.open();
      return true;
    } catch (error) {
      if (!/^(53|08P01|XX000)/.test(codeOf(error))) throw error;
      this.#mayOpenAt = monotonicMs() + RETRY_MS;
      return false;
    }
  }

  #substitute(): Member {
    const open = this.#members.filter(({ connection }) => connection.isOpen);
    return open.length > 0 ? open.reduce(lessUsed) : { connection: this.#session.upkeep, load: 0 };
  }
}

function lessUsed(a: Member, b: Member): Member {
  return b.load < a.load ? b : a;
}
