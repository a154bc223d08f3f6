import type { Clock } from "../../base/clock.ts";
import type { EpochMs } from "../../base/units.ts";
import { type StreamAddress, streamLocationOf } from "../../domain/address.ts";
import { type AdvanceCommand, decideAdvance, type StreamDecision } from "../../domain/advance.ts";
import { decideReset, type ResetCommand } from "../../domain/reset.ts";
import { streamStanding } from "../../domain/standing.ts";
import type { Stream } from "../../domain/stream.ts";
import type { SequenceStore } from "../port.ts";
import type { GroupCommit } from "./group-commit.ts";
import type { EmbeddedIndexes } from "./indexes.ts";
import { type StreamReader, streamWrite } from "./streams.ts";

interface SequencesDeps {
  readonly streams: StreamReader;
  readonly indexes: EmbeddedIndexes;
  readonly commit: GroupCommit;
  readonly clock: Clock;
}

/** Changes and reads streams of the embedded store without their records. */
export class EmbeddedSequences implements SequenceStore {
  readonly #deps: SequencesDeps;

  constructor(deps: SequencesDeps) {
    this.#deps = deps;
  }

  advance(at: StreamAddress, command: AdvanceCommand) {
    return this.#apply(at, (stream, now) => decideAdvance(stream, command, now));
  }

  reset(at: StreamAddress, command: ResetCommand) {
    const overwrites = command.expectedLast === undefined && !command.onlyKnown;
    return this.#apply(at, (stream, now) => decideReset(stream, command, now), overwrites);
  }

  read(at: StreamAddress) {
    return this.#apply(at, (stream, now) => ({ outcome: streamStanding(stream, now) }));
  }

  /**
   * Decides on a stream, and answers when the decision is on disk. With `overwrites`, a damaged stream counts as
   * unknown.
   */
  async #apply<Outcome>(
    at: StreamAddress,
    decide: (stream: Stream | undefined, now: EpochMs) => StreamDecision<Outcome>,
    overwrites = false,
  ): Promise<Outcome> {
    const { streams, indexes, commit, clock } = this.#deps;
    const location = streamLocationOf(at);
    const found = overwrites ? streams.readIgnoringDamage(location) : streams.read(location);
    const { outcome, stream, audit } = decide(found.stream, clock.now());
    const auditWrites = audit === undefined ? [] : [indexes.auditWrite(audit)];
    const flush =
      stream === undefined
        ? found.answerAfter
        : commit.addStream({ id: location.id, stream }, [streamWrite(location.id, stream), ...auditWrites]);
    await flush?.done;
    return outcome;
  }
}
