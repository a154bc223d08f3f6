"""The parts of `onceward.kafka`."""
