"""The error with which a test client simulates a crash."""

import grpc

from .status import CallError


class SimulatedCrashError(CallError):
    """The attempt died in a crash that a test has planned. No retry can store its outcome."""

    def __init__(self) -> None:
        super().__init__(grpc.StatusCode.FAILED_PRECONDITION, "crash_after_effect simulated a crash")
