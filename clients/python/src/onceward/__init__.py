"""Runs an effect once, however often it is asked for, with the help of an onceward sidecar.

`AsyncClient` is for asyncio, `Client` for everything else.
"""

from ._attempt import Attempt, Checkpoint, attempt
from ._client import AsyncClient, Client
from ._db.rows import SCHEMA
from ._errors import EffectError, Fatal, LeaseLost, NotRun, NotStored, OncewardError, Outcome, Retryable
from ._handle import Action, Verdict
from ._lease import Lease
from ._options import Happened, Options
from ._results.values import Result
from ._workflow import AsyncWorkflow, Workflow

__all__ = [
    "SCHEMA",
    "Action",
    "AsyncClient",
    "AsyncWorkflow",
    "Attempt",
    "Checkpoint",
    "Client",
    "EffectError",
    "Fatal",
    "Happened",
    "Lease",
    "LeaseLost",
    "NotRun",
    "NotStored",
    "OncewardError",
    "Options",
    "Outcome",
    "Result",
    "Retryable",
    "Verdict",
    "Workflow",
    "attempt",
]

for _name in __all__:
    if isinstance(_class := globals()[_name], type):
        _class.__module__ = __name__  # Tracebacks call it by the name that users import.
