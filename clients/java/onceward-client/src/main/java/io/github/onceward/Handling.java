package io.github.onceward;

import com.onceward.v1.CompleteRequest;
import com.onceward.v1.CompleteResponse;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ExecutionException;

/**
 * A call that runs the effect of a queue message once. By default it does not wait for another
 * consumer of the same message.
 */
public final class Handling extends CallOptions<Handling> {
  /**
   * The minimum redelivery delay. A longer delay from the sidecar or a RetryableException takes
   * precedence.
   */
  private static final Duration PAUSE = Duration.ofSeconds(1);

  private static final Duration BACKOFF_MAX = Duration.ofMinutes(1);

  private final Calls calls;
  private Duration retryFor = Duration.ZERO;

  Handling(Calls calls, Settings settings) {
    super(settings);
    this.calls = calls;
    settings.wait = Duration.ZERO;
  }

  /**
   * The effect of a message. It has no result.
   *
   * @see Effect
   */
  @FunctionalInterface
  public interface MessageEffect {
    /** Runs the effect. Exceptions are treated as in {@link Effect#run}. */
    void run(Attempt attempt) throws Exception;
  }

  /**
   * Keeps the message and retries in process instead of returning {@link Verdict.Action#LATER}, for
   * this long or until the thread is interrupted or the client is closed. The default is zero, for
   * no retries. {@link Verdict.Outcome#GAP} is returned immediately, because the missing message
   * may be behind this one.
   *
   * <p>After an exception with an unknown outcome, the delay doubles from 1 s to 1 min. Without
   * {@link #repeatable} no retry can help, so the verdict is {@link Verdict.Action#DEAD}.
   */
  public Handling retryFor(Duration duration) {
    if (duration.isNegative()) {
      settings.fault("retryFor is " + duration + ", but must not be negative");
    }
    retryFor = Settings.capped(duration);
    return this;
  }

  /**
   * Runs the effect unless it has already run, and returns what to do with the message. Exceptions
   * are reported in the verdict instead of being thrown.
   */
  public Verdict run(MessageEffect effect) {
    long start = System.nanoTime();
    Duration backoff = PAUSE;
    Verdict verdict = runOnce(effect);
    try {
      while (!retryFor.isZero()
          && verdict.action() == Verdict.Action.LATER
          && verdict.outcome() != Verdict.Outcome.GAP
          && !isSimulatedCrash(verdict.error())) {
        Caller caller = new Caller();
        caller.check();
        if (isUnclassifiedError(verdict)) {
          if (!settings.isRepeatable()) {
            return new Verdict(Verdict.Action.DEAD, Duration.ZERO, verdict.error());
          }
          verdict = later(backoff, verdict.error());
          backoff = Collections.min(List.of(backoff.multipliedBy(2), BACKOFF_MAX));
        }
        if (verdict.delay().compareTo(retryFor.minusNanos(System.nanoTime() - start)) > 0) {
          break;
        }
        // The pause is capped, because an operator may end a long backoff early.
        if (!caller.await(calls.pause(Collections.min(List.of(verdict.delay(), BACKOFF_MAX))))) {
          break;
        }
        Verdict completed = completeAgain(verdict);
        verdict = completed == null ? runOnce(effect) : completed;
      }
    } catch (Caller.LeftException | ExecutionException cancelled) {
      // The last verdict applies.
    }
    return verdict;
  }

  /**
   * Retries the Complete of an outcome that the sidecar has not received. A Begin would find the
   * lease lapsed, and treat that outcome as unknown.
   *
   * @return the new verdict; null if the next step is a Begin
   */
  Verdict completeAgain(Verdict previous) {
    OncewardNotStoredException notStored = unconfirmedIn(previous.error());
    if (notStored == null) {
      return null;
    }
    CompleteResponse response;
    try {
      response = new Completion(calls, settings.tracedBy()).storeAgain(notStored.unconfirmed);
    } catch (ExecutionException e) {
      boolean mayArrive = Statuses.outcomeOf(e.getCause()) == Outcome.NO_ANSWER;
      return mayArrive && !isSimulatedCrash(e) ? previous : null;
    }
    if (notStored.unconfirmed.getKind() != CompleteRequest.Kind.SUCCEEDED) {
      return notStored.getCause() instanceof FatalException failed
          ? new Verdict(Verdict.Action.ACK, Duration.ZERO, failed)
          : null;
    }
    Outcome problem = Completion.problemOf(response);
    return new Verdict(
        Verdict.Action.ACK,
        Duration.ZERO,
        problem == null ? null : new OncewardNotStoredException(problem, null, null, null));
  }

  /**
   * Finds this key's unconfirmed Complete in the error. A RetryableException lists it among its
   * suppressed exceptions, possibly with those of other keys.
   */
  private OncewardNotStoredException unconfirmedIn(Exception error) {
    List<Throwable> candidates =
        error instanceof RetryableException
            ? List.of(error.getSuppressed())
            : Collections.singletonList(error);
    OncewardNotStoredException last = null;
    for (Throwable candidate : candidates) {
      if (candidate instanceof OncewardNotStoredException notStored
          && notStored.unconfirmed != null
          && notStored.unconfirmed.getAddress().equals(settings.address.build())) {
        last = notStored;
      }
    }
    return last;
  }

  /** Whether a test client ended the attempt, so that no retry can store its outcome. */
  private static boolean isSimulatedCrash(Exception error) {
    return error != null && Statuses.hasReason(error, "SIMULATED_CRASH");
  }

  private static boolean isUnclassifiedError(Verdict verdict) {
    return verdict.outcome() == Verdict.Outcome.UNKNOWN
        && !(verdict.error() instanceof OncewardNotRunException);
  }

  private Verdict runOnce(MessageEffect effect) {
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
      // The message is kept until the outcome is stored, because its stream waits for that.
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
