package io.github.onceward;

/**
 * An event that the sidecar has stored and will deliver.
 *
 * @param eventId identifies the event in the inbox
 * @param isDuplicate whether it was already stored, possibly by an earlier try of the same call
 */
public record Enqueued(String eventId, boolean isDuplicate) {}
