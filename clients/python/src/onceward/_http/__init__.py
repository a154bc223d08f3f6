"""The core of the Idempotency-Key middlewares."""
