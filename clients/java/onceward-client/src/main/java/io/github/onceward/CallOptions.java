package io.github.onceward;

import com.onceward.v1.BeginRequest;
import com.onceward.v1.Fingerprint;
import com.onceward.v1.Ordering;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;

/**
 * The options of one call. Set on the client's builder, they are the defaults of every call.
 *
 * @param <S> the subclass, which each option returns for chaining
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

  /** Sets the team, service or tenant that the keys belong to. The default is {@code default}. */
  public S namespace(String name) {
    settings.address.setNamespace(settings.checked("namespace", name, Settings.NAMESPACE_MAX));
    return self();
  }

  /**
   * Allows the effect to run again after a crash. Use it only if an effect row or the target
   * prevents a duplicate. Retries are accepted for 23 hours, unless you set {@link #retryWindow}.
   * By default, a crash blocks the key until it is resolved. A call inside another effect does not
   * inherit this option from the client.
   */
  public S repeatable() {
    settings.begin.setLapsePolicy(BeginRequest.LapsePolicy.TAKE_OVER);
    settings.inheritsRepeatable = false;
    return self();
  }

  /**
   * Overrides a client's or workflow's {@link #repeatable} for one call, such as a call to a
   * provider that accepts no idempotency key.
   */
  public S notRepeatable() {
    settings.begin.setLapsePolicy(BeginRequest.LapsePolicy.HOLD);
    settings.inheritsRepeatable = false;
    return self();
  }

  /**
   * Identifies the request, so that reusing the key for a different request is rejected as {@link
   * Outcome#MISMATCH}. By default, requests are not compared.
   *
   * <p>Strings and byte arrays are used unchanged. Any other value is encoded with the client's
   * {@link JsonCodec} and its fields are sorted, so it has the same fingerprint in every language.
   * Omit fields that change between retries, such as a timestamp. Sets are sorted, and a {@code
   * BigDecimal} is treated as a string without trailing zeros. Floating-point numbers are rejected,
   * because languages format them differently.
   */
  public S fingerprint(Object value) {
    JsonCodec json = settings.json;
    settings.orFault(() -> settings.begin.setFingerprint(Fingerprints.of(value, json)));
    settings.previousFingerprints = () -> Fingerprints.unnormalized(value, json);
    return self();
  }

  /**
   * Like {@link #fingerprint(Object)}, but also matches a record that was created with {@code
   * previous}. Use it after you change what is fingerprinted.
   */
  public S fingerprint(Object value, Object previous) {
    fingerprint(value);
    settings.orFault(() -> {
      Fingerprint fallback = Fingerprints.of(previous, settings.json);
      settings.previousFingerprints = () -> List.of(fallback);
    });
    return self();
  }

  /**
   * Sets how long a duplicate waits while another caller's attempt is running. The default is 10 s,
   * or zero (no wait) in {@link Handling}. The wait also ends at the deadline of the current gRPC
   * context, or when the thread is interrupted.
   */
  public S waitAtMost(Duration duration) {
    settings.wait = Settings.capped(duration);
    return self();
  }

  /**
   * Sets how long an attempt stays valid without a renewal. The default is the namespace's lease,
   * normally 30 s. The lease is renewed while the effect runs, so it must exceed the longest pause
   * of the process, but need not cover the effect.
   */
  public S leaseTime(Duration duration) {
    settings.begin.setLeaseMs(settings.milliseconds("leaseTime", duration));
    return self();
  }

  /**
   * Sets how long the result is replayed. The default is 90 days for a workflow step or an inner
   * call, and otherwise the namespace's value, normally 24 h.
   */
  public S retention(Duration duration) {
    settings.begin.setRetentionMs(settings.millisecondsOrZero("retention", duration));
    settings.hasRetention = true;
    return self();
  }

  /**
   * Sets how long a second run is prevented, up to a year. The default is the namespace's value,
   * normally 7 days. Make it longer than the longest delay of a redelivery.
   */
  public S tombstone(Duration duration) {
    settings.tombstoneMs = settings.milliseconds("tombstone", duration);
    return self();
  }

  /**
   * Limits the number of attempts. After the last one, calls fail with {@link Outcome#UNRESOLVED}
   * until an operator resolves the record. The default is 0, which is unlimited.
   */
  public S maxAttempts(int count) {
    settings.begin.setMaxAttempts((int) settings.notNegative("maxAttempts", count));
    return self();
  }

  /**
   * Limits how long after the first attempt a retry may start. A later retry dead-letters the
   * record, and fails with {@link Outcome#UNRESOLVED}. Set it below the time for which the target
   * remembers a key. The default is 23 hours with {@link #repeatable}, and otherwise 89 days. Zero
   * selects 89 days: pass it if an effect row prevents every duplicate.
   */
  public S retryWindow(Duration duration) {
    settings.begin.setRetryWindowMs(settings.millisecondsOrZero("retryWindow", duration));
    settings.hasRetryWindow = true;
    return self();
  }

  /**
   * Keeps the effect running when the enclosing gRPC call is cancelled or passes its deadline. Set
   * a timeout on each call that the effect makes, because the key stays in progress while it hangs.
   */
  public S detached() {
    settings.isDetached = true;
    return self();
  }

  /**
   * Sets the effect's sequence number in a stream. Number 1 runs first, and each later number runs
   * only after the previous one. Give each consumer its own streams, such as {@code ship/order-17}.
   */
  public S inOrder(String stream, long place) {
    return ordered(stream, orderingOf("sequence number", place, Ordering.Mode.STRICT_NEXT));
  }

  /**
   * Runs the effect only if its version is higher than every version committed in the stream. Any
   * other version is {@link Outcome#STALE} and dropped, so use it only for events that carry a
   * complete state.
   */
  public S newerOnly(String stream, long version) {
    return ordered(stream, orderingOf("version", version, Ordering.Mode.MONOTONIC));
  }

  /**
   * Sets any ordering that {@link #inOrder} and {@link #newerOnly} do not cover. In {@code EXACT}
   * mode, read the version from the stream with {@link Sequences#get}, never from the target.
   */
  public S ordered(String stream, Ordering ordering) {
    settings.address.setStream(settings.checked("stream", stream, Settings.STREAM_MAX));
    settings.begin.setOrdering(ordering);
    return self();
  }

  private Ordering orderingOf(String name, long place, Ordering.Mode mode) {
    return Ordering.newBuilder()
        .setSequence(settings.notNegative(name, place))
        .setMode(mode)
        .build();
  }

  /**
   * Sets the supplier of a call's W3C trace context. It is called once per call, on the caller's
   * thread, and returns null or an empty string if there is none. Calls of a sampled trace do not
   * use the shared stream, so they cost more.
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
