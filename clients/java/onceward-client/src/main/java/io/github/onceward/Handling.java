package io.github.onceward;

import java.time.Duration;

/**
 * What a consumer does with a message of a queue. Unless it is told otherwise it does not wait for
 * another consumer of the same message.
 */
public final class Handling extends CallOptions<Handling> {
  /**
   * The delay where nothing better is known. The next delivery is told how long the attempt may
   * take.
   */
  private static final Duration PAUSE = Duration.ofSeconds(1);

  private final Calls calls;

  Handling(Calls calls, Settings settings) {
    super(settings);
    this.calls = calls;
    settings.wait = Duration.ZERO;
  }

  /**
   * What a message asks for.
   *
   * @see Effect
   */
  @FunctionalInterface
  public interface MessageEffect {
    /** Runs the effect. An exception means what it means in {@link Effect#run}. */
    void run(Attempt attempt) throws Exception;
  }

  /**
   * Runs the effect if nobody has, and says what to do with the message. What goes wrong is in the
   * verdict.
   */
  public Verdict run(MessageEffect effect) {
    Effect<Result, Exception> returning =
        attempt -> {
          effect.run(attempt);
          return new Result(null, null, null);
        };
    try {
      new Run(calls, settings, Result.class).run(returning);
      return new Verdict(Verdict.Action.ACK, Duration.ZERO, null);
    } catch (OncewardNotRunException e) {
      return switch (e.outcome()) {
        case FAILED, STALE -> new Verdict(Verdict.Action.ACK, Duration.ZERO, e);
        case MISMATCH, UNRESOLVED, CONFLICT, REFUSED ->
            new Verdict(Verdict.Action.DEAD, Duration.ZERO, e);
        default -> later(e.retryAfter(), e);
      };
    } catch (OncewardNotStoredException e) {
      // Without an answer nobody else would end the attempt, and those behind it in a stream wait
      // for that.
      return e.outcome() == Outcome.NO_ANSWER
          ? later(PAUSE, e)
          : new Verdict(Verdict.Action.ACK, Duration.ZERO, e);
    } catch (FatalException e) {
      return new Verdict(Verdict.Action.ACK, Duration.ZERO, e);
    } catch (RetryableException e) {
      return later(e.pause(), e);
    } catch (Exception e) {
      if (e instanceof InterruptedException) {
        Thread.currentThread().interrupt();
      }
      return later(PAUSE, e);
    }
  }

  private static Verdict later(Duration delay, Exception error) {
    return new Verdict(Verdict.Action.LATER, delay.compareTo(PAUSE) < 0 ? PAUSE : delay, error);
  }
}
