package io.github.onceward;

import com.onceward.v1.BeginRequest;
import com.onceward.v1.Fingerprint;
import com.onceward.v1.RecordAddress;
import java.io.IOException;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.function.Supplier;

/** What one call asks for, and everything that is wrong with it. */
final class Settings {
  /** Limits of the contract, in bytes. */
  static final int NAMESPACE_MAX = 63;

  static final int KEY_MAX = 512;
  static final int OPERATION_MAX = 128;
  static final int STREAM_MAX = 256;

  private static final Duration LONGEST = Duration.ofDays(10_000);
  private static final Duration WAIT = Duration.ofSeconds(10);
  private static final int ATTEMPT_ID_BYTES = 18;
  private static final SecureRandom RANDOM = new SecureRandom();

  /** Tells people which process holds an attempt. */
  private static final String OWNER = hostName();

  final RecordAddress.Builder address;
  final BeginRequest.Builder begin;
  JsonCodec json;
  private final List<String> faults;
  Duration wait = WAIT;
  long tombstoneMs;
  boolean isDetached;

  /** Whether the option retention was set, even to zero. */
  boolean hasRetention;

  /** Whether the option retryWindow was set, even to zero. */
  boolean hasRetryWindow;

  /** The steps of the workflow that the call belongs to, or null. */
  CallGroup steps;

  /** Whether the call is repeatable only through the client's default. */
  boolean inheritsRepeatable;

  /** Null where nobody can be asked what has become of an effect. */
  Question<?> question;

  Supplier<String> traceparent = () -> null;

  /** The fingerprints to try after a mismatch. */
  Supplier<List<Fingerprint>> previousFingerprints = List::of;

  /** Whether the caller accepts a CompletableFuture in place of the effect's own future. */
  boolean returnsFuture;

  Settings(JsonCodec json) {
    this.json = json;
    address = RecordAddress.newBuilder();
    begin = BeginRequest.newBuilder().setLapsePolicy(BeginRequest.LapsePolicy.HOLD).setOwner(OWNER);
    faults = new ArrayList<>();
  }

  private Settings(Settings defaults) {
    json = defaults.json;
    address = defaults.address.clone();
    begin = defaults.begin.clone();
    faults = new ArrayList<>(defaults.faults);
    wait = defaults.wait;
    tombstoneMs = defaults.tombstoneMs;
    isDetached = defaults.isDetached;
    hasRetention = defaults.hasRetention;
    hasRetryWindow = defaults.hasRetryWindow;
    steps = defaults.steps;
    inheritsRepeatable = defaults.inheritsRepeatable;
    question = defaults.question;
    traceparent = defaults.traceparent;
    previousFingerprints = defaults.previousFingerprints;
  }

  /** The same settings for a call of its own. */
  Settings of(String operation, String key) {
    Settings copy = new Settings(this);
    copy.address.setOperation(copy.checked("operation", operation, OPERATION_MAX));
    copy.address.setKey(copy.checked("key", key, KEY_MAX));
    if (key != null && key.isEmpty()) {
      copy.faults.add("the key is empty: pass the id of the request or message");
    }
    return copy;
  }

  Settings copy() {
    return new Settings(this);
  }

  /**
   * The Begin of a call, with a new nonce. It comes from chance alone: two callers with one id
   * would share an attempt.
   *
   * @throws OncewardNotRunException if the call is wrong
   */
  BeginRequest request() {
    if (!faults.isEmpty()) {
      throw OncewardNotRunException.refused(faults());
    }
    return begin.clone().setAddress(address).setAttemptId(newAttemptId()).build();
  }

  static String newAttemptId() {
    byte[] nonce = new byte[ATTEMPT_ID_BYTES];
    RANDOM.nextBytes(nonce);
    return Base64.getUrlEncoder().encodeToString(nonce);
  }

  /** Everything that is wrong with the call; null if nothing is. */
  String faults() {
    return faults.isEmpty() ? null : String.join("; ", faults);
  }

  /** The W3C trace context of the call; empty where there is none. */
  String tracedBy() {
    String told = traceparent.get();
    return told == null ? "" : told.strip();
  }

  /** A text that can be sent. What is wrong with another one is said when the call is made. */
  String checked(String name, String text, int maximum) {
    if (text == null) {
      faults.add("the " + name + " is null");
      return "";
    }
    try {
      int length = StandardCharsets.UTF_8.newEncoder().encode(CharBuffer.wrap(text)).remaining();
      if (length > maximum) {
        faults.add(
            "the %s has %d bytes, but the limit is %d: use a hash of it"
                .formatted(name, length, maximum));
      }
      return text;
    } catch (CharacterCodingException e) {
      faults.add("the " + name + " has an unpaired surrogate: encode it as hex or base64");
      return "";
    }
  }

  long milliseconds(String name, Duration duration) {
    if (duration.compareTo(Duration.ofMillis(1)) < 0) {
      faults.add(name + " is " + duration.toMillis() + " ms, but must be at least 1 ms");
      return 0;
    }
    return capped(duration).toMillis();
  }

  long millisecondsOrZero(String name, Duration duration) {
    return duration.isZero() ? 0 : milliseconds(name, duration);
  }

  /** A length of time that can be counted in nanoseconds. No limit of the contract is above it. */
  static Duration capped(Duration duration) {
    return duration.compareTo(LONGEST) < 0 ? duration : LONGEST;
  }

  long notNegative(String name, long number) {
    if (number < 0) {
      faults.add(name + " is " + number + ", but must not be negative");
      return 0;
    }
    return number;
  }

  /** Notes a mistake, which is said when the call is made. */
  void fault(String mistake) {
    faults.add(mistake);
  }

  /** Runs a setter; what it refuses is said when the call is made. */
  void orFault(Runnable setter) {
    try {
      setter.run();
    } catch (IllegalArgumentException e) {
      faults.add(e.getMessage());
    }
  }

  /** Asks no name server, which could take its time. */
  private static String hostName() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    } catch (IOException e) {
      return System.getenv().getOrDefault("COMPUTERNAME", "");
    }
  }

  boolean isRepeatable() {
    return begin.getLapsePolicy() == BeginRequest.LapsePolicy.TAKE_OVER;
  }
}
