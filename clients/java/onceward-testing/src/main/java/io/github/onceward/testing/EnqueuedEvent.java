package io.github.onceward.testing;

import java.util.OptionalLong;

/** An event that {@code enqueue} has accepted. The stream is empty if it has none. */
public record EnqueuedEvent(
    String namespace,
    String topic,
    String key,
    String stream,
    OptionalLong sequence,
    String contentType,
    byte[] body) {}
