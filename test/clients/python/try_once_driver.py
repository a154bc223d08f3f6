"""Makes the calls of ../try-once/cases.yaml, one per line of its input: try_once_driver.py asyncio|blocking."""

import asyncio
import inspect
import json
import re
import sqlite3
import sys
from contextlib import closing
from http.client import HTTPConnection
from urllib.parse import urlsplit

import onceward
from onceward import Fatal, NotRun, Retryable, Status
from onceward._transport.runtime import run_blocking

IS_ASYNC = sys.argv[1] == "asyncio"
PATIENT = {"lease_time": 600, "wait": 0}


def for_client(function):
    """Both clients share the coroutines of this file, which never suspend with the blocking one."""
    return function if IS_ASYNC else lambda *args: run_blocking(function(*args))


async def value_of(returned):
    return await returned if inspect.isawaitable(returned) else returned


async def cancel():
    if not IS_ASYNC:
        raise KeyboardInterrupt
    asyncio.current_task().cancel()
    await asyncio.sleep(0)


def report(call, name):
    with closing(HTTPConnection(urlsplit(call["provider"]).netloc)) as provider:
        provider.request("POST", f"/{name}")
        provider.getresponse().read()


def busy():
    raise Retryable("busy", after=60)


def write_in_own(call, kind):
    if kind != "firstTime" or onceward.attempt().first_time(call["own"]):
        report(call, "row")
    try:
        if kind != "firstTime":
            onceward.attempt().once_in(call["own"], busy)
    finally:
        if kind == "rolledBack":
            call["own"].rollback()


@for_client
async def perform(client, call, name, effect):
    attempt = onceward.attempt()
    report(call, name)
    if (inner := effect.get("inner")) is not None:
        key, args = attempt.downstream_key_of("inner"), (client, call, "inner", inner.get("effect", {}))
        try:
            await value_of(client.once("inner", key, perform, *args, **options_of({"options": {}} | inner)))
        except Exception as error:
            if inner.get("caught") == "wrapped":
                raise Retryable("a part failed") from error
            if inner.get("caught") != "ignored":
                raise
    if "row" in effect:
        with closing(sqlite3.connect(call["database"])) as database:
            if effect["row"] == "corrupt":
                database.executescript("UPDATE onceward_effects SET result = '{'")
            attempt.in_tx(database, report, call, "row", part="debit")
    if "open" in effect:
        write_in_own(call, effect["open"])
    match effect.get("ends"):
        case "fatal":
            raise Fatal("declined")
        case "retryable":
            busy()
        case "error":
            raise OSError("the response was lost")
        case "cancelled":
            await cancel()
        case "unencodable":
            return object()
    return "receipt"


def options_of(call):
    options = {re.sub("[A-Z]", r"_\g<0>", name).lower(): value for name, value in call["options"].items()}
    if "retention_ms" in options:
        options["retention"] = options.pop("retention_ms") / 1000
    if "retry_window_ms" in options:
        options["retry_window"] = options.pop("retry_window_ms") / 1000
    if call.get("misuse") == "ordered":
        options |= {"stream": "orders", "place": 1}
    if answer := options.get("ask"):

        async def ask(*_):
            if answer == "cancelled":
                await cancel()
            return {"happened": onceward.Happened("found"), "nothing": False}[answer]

        options["ask"] = for_client(ask)
    return PATIENT | options


async def make_call(client, call):
    misuse = call.get("misuse")
    effect = "receipt" if misuse == "notAFunction" else perform

    async def try_key(key):
        args = client, call, "effect", call.get("effect", {})
        return await value_of(client.try_once("refund", key, effect, *args, **options_of(call)))

    async def outer():
        return await try_key(onceward.attempt().downstream_key_of("inner"))

    if misuse == "cancelled":
        asyncio.current_task().cancel()
    if misuse == "downstreamKey":
        return await value_of(client.once("outer", call["key"], for_client(outer), **PATIENT))
    return await try_key(call["key"])


def camel_case(name):
    return re.sub("_(.)", lambda match: match[1].upper(), name.lower())


def fields_of(tried):
    fields = {"status": camel_case(tried.status), "outcome": camel_case(tried.outcome), "error": bool(tried.error)}
    if tried.status is Status.DONE:
        return fields | {"result": tried.result, "replayed": tried.replayed}
    return fields | ({"delayMs": tried.delay * 1000} if tried.status is Status.LATER else {})


async def drive(address, call):
    client = (onceward.AsyncClient if IS_ASYNC else onceward.Client)(address)
    try:
        with closing(sqlite3.connect(call["database"])) as own, own:
            own.execute("BEGIN")
            work = make_call(client, call | {"own": own})
            return fields_of(await (asyncio.create_task(work) if IS_ASYNC else work))
    except asyncio.CancelledError, KeyboardInterrupt:
        return {"throws": "cancelled"}
    except Exception as error:
        is_not_run = isinstance(cause := error.__cause__ or error, NotRun)
        return {"throws": camel_case(cause.outcome) if is_not_run else type(error).__name__}
    finally:
        await value_of(client.close())


for line in sys.stdin:
    given = json.loads(line)
    driving = drive(given["address"], *given["calls"])
    print(json.dumps(asyncio.run(driving) if IS_ASYNC else run_blocking(driving), default=repr), flush=True)
