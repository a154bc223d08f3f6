package io.github.onceward;

/**
 * Progress that an attempt saved, so that the next attempt can resume.
 *
 * @param name the stage that the effect had reached
 * @param data what the effect needs to resume from that stage
 */
public record Checkpoint(String name, byte[] data) {}
