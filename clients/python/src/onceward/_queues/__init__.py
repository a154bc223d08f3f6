"""The parts that the queue adapters share."""
