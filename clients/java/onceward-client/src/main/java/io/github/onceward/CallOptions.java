package io.github.onceward;

import com.onceward.v1.BeginRequest;
import com.onceward.v1.Fingerprint;
import com.onceward.v1.Ordering;
import java.time.Duration;
import java.util.function.Supplier;

/**
 * What a call asks for, or every call of a client where the client's builder is told.
 *
 * @param <S> the type that has the options
 */
public abstract class CallOptions<S extends CallOptions<S>> {
  final Settings settings;

  CallOptions(Settings settings) {
    this.settings = settings;
  }

  @SuppressWarnings("unchecked")
  private S self() {
    return (S) this;
  }

  /** Names the team, service or tenant that the keys belong to, instead of {@code default}. */
  public S namespace(String name) {
    settings.address.setNamespace(settings.checked("namespace", name, Settings.NAMESPACE_MAX));
    return self();
  }

  /**
   * Says that the effect may run again after a crash, since {@link Attempt#firstTime}, {@link
   * Attempt#downstreamKey} or the target itself keeps it from happening twice. Without it a crash
   * holds the key until an operator has looked.
   */
  public S repeatable() {
    settings.begin.setLapsePolicy(BeginRequest.LapsePolicy.TAKE_OVER);
    return self();
  }

  /**
   * Says what the effect is asked to do, so that the same key with another request is refused as
   * {@link Outcome#MISMATCH}.
   *
   * <p>Text and byte arrays count as they are. Any other value is taken as the client's {@link
   * JsonCodec} writes it, with its members in order, and has the same fingerprint in every
   * language. Leave out what differs between two tries, such as the time of sending. Sets are
   * sorted, and a {@code BigDecimal} counts as text without trailing zeros. Floating-point numbers
   * are rejected, since languages write them differently.
   */
  public S fingerprint(Object value) {
    JsonCodec json = settings.json;
    settings.orFault(() -> settings.begin.setFingerprint(Fingerprints.of(value, json)));
    settings.previousFingerprint = () -> Fingerprints.unnormalized(value, json);
    return self();
  }

  /**
   * The same after a change to what is fingerprinted: a record that was created with the previous
   * value also counts as this request.
   */
  public S fingerprint(Object value, Object previous) {
    fingerprint(value);
    settings.orFault(
        () -> {
          Fingerprint fallback = Fingerprints.of(previous, settings.json);
          settings.previousFingerprint = () -> fallback;
        });
    return self();
  }

  /**
   * How long a duplicate waits while the attempt of another caller runs: 10 s unless said
   * otherwise, zero for not at all. It ends with the deadline of the current gRPC context, and when
   * the thread is interrupted, too.
   */
  public S waitAtMost(Duration duration) {
    settings.wait = Settings.capped(duration);
    return self();
  }

  /**
   * How long an attempt lives without a sign of its process, 30 s unless said otherwise. It is
   * renewed for as long as the effect runs, so make it longer than the longest pause of the
   * process, not than the effect.
   */
  public S leaseTime(Duration duration) {
    settings.begin.setLeaseMs(settings.milliseconds("leaseTime", duration));
    return self();
  }

  /** How long the result is replayed, 24 h unless said otherwise. */
  public S retention(Duration duration) {
    settings.begin.setRetentionMs(settings.milliseconds("retention", duration));
    return self();
  }

  /**
   * How long a second run is prevented, 7 days unless said otherwise, up to a year. Make it longer
   * than any queue may take to deliver again.
   */
  public S tombstone(Duration duration) {
    settings.tombstoneMs = settings.milliseconds("tombstone", duration);
    return self();
  }

  /** How many attempts there may be before an operator has to look: {@link Outcome#UNRESOLVED}. */
  public S maxAttempts(int count) {
    settings.begin.setMaxAttempts((int) settings.notNegative("maxAttempts", count));
    return self();
  }

  /**
   * Lets the effect go on when the gRPC call that it belongs to is cancelled, and beyond the
   * deadline of that call. Give whatever the effect calls a time-out of its own: while it hangs,
   * the key stays in progress.
   */
  public S detached() {
    settings.isDetached = true;
    return self();
  }

  /**
   * Gives the effect its place in a stream: place 1 runs first, and each one after the one before
   * it.
   */
  public S inOrder(String stream, long place) {
    return ordered(stream, placed("sequence number", place, Ordering.Mode.STRICT_NEXT));
  }

  /**
   * Runs the effect only if its version is above all that have run in the stream. An older one is
   * {@link Outcome#STALE}.
   */
  public S newerOnly(String stream, long version) {
    return ordered(stream, placed("version", version, Ordering.Mode.MONOTONIC));
  }

  /** For every other way in which the contract orders a stream. */
  public S ordered(String stream, Ordering ordering) {
    settings.address.setStream(settings.checked("stream", stream, Settings.STREAM_MAX));
    settings.begin.setOrdering(ordering);
    return self();
  }

  private Ordering placed(String name, long place, Ordering.Mode mode) {
    return Ordering.newBuilder()
        .setSequence(settings.notNegative(name, place))
        .setMode(mode)
        .build();
  }

  /**
   * Hands on the W3C trace context of a call: the supplier is asked once a call, on the caller's
   * thread, and returns null or an empty text where there is none. A call of a sampled trace is
   * made by itself, which costs more than one that shares a stream.
   */
  public S traceparent(Supplier<String> traceparent) {
    settings.traceparent = traceparent;
    return self();
  }

  /** Sends the current OpenTelemetry span as {@link #traceparent}. Needs opentelemetry-api. */
  public S openTelemetry() {
    try {
      OpenTelemetryContext.traceparent();
    } catch (NoClassDefFoundError e) {
      throw new OncewardException(
          "openTelemetry() needs io.opentelemetry:opentelemetry-api on the class path", e);
    }
    return traceparent(OpenTelemetryContext::traceparent);
  }
}
