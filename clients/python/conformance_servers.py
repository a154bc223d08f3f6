"""What the driver does for calls of the kinds `http` and `grpc`: it puts the middleware around a handler of its own."""

import asyncio
import base64
import contextlib
import hashlib
import io
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from typing import Any

import grpc
import grpc.aio
from conformance_groups import key_of
from google.protobuf.wrappers_pb2 import StringValue
from google.rpc import error_details_pb2, status_pb2

import onceward
import onceward.asgi
import onceward.grpc
import onceward.wsgi

Told = dict[str, Any]
Pairs = list[tuple[str, str]]
METHOD = "/conformance.Charges/Charge"


def options_of(call: Told) -> onceward.Options:
    """What the call asks for besides its handler."""
    options: onceward.Options = {"wait": call["wait_ms"] / 1000} if "wait_ms" in call else {}
    if "repeatable" in call:
        options["repeatable"] = call["repeatable"]
    return options


def http_options_of(call: Told) -> Told:
    """The options of the HTTP middleware."""
    names = ("required", "ambiguous", "ambiguous_on", "retry_on")
    return {name: call[name] for name in names if name in call} | {**options_of(call)}


def method_of(call: Told) -> onceward.grpc.Method:
    """The options of the gRPC method."""
    codes = [grpc.StatusCode[name] for name in call.get("retry_on", ())]
    return onceward.grpc.Method(lambda request: str(request.value), ambiguous=call["ambiguous"], retry_on=codes)


def headers_of(call: Told) -> Pairs:
    """The headers of the request."""
    keys = [("Idempotency-Key", call["key"])] if "key" in call else []
    return [*keys, ("Content-Type", call["content_type"])]


def answer_of(call: Told) -> tuple[int, Pairs, bytes]:
    """What the handler answers."""
    handler = call["handler"]
    if "fails" in handler:
        raise RuntimeError(handler["fails"])
    given = handler.get("headers", {}).items()
    headers = [(name, value) for name, values in given for value in ([values] if isinstance(values, str) else values)]
    body = base64.b64decode(handler["body_base64"]) if "body_base64" in handler else handler.get("body", "").encode()
    return handler["status"], headers, body


def told_of(status: int, headers: Pairs, body: bytes, runs: int) -> Told:
    """An answer of HTTP as the scenarios have it."""
    joined: dict[str, str] = {}
    for name, value in headers:
        joined[name.lower()] = f"{joined[name.lower()]}, {value}" if name.lower() in joined else value
    return {
        "status": status,
        "headers": joined,
        "body": body.decode(errors="replace"),
        "body_base64": base64.b64encode(body).decode(),
        "replayed": "idempotent-replayed" in joined,
        "retry_after": int(joined.get("retry-after", 0)),
        "handler_runs": runs,
    }


def send_raw(port: int, wire: list[str]) -> str:
    """Writes the pieces to one connection, and returns the head of the response in base64."""
    response = b""
    with socket.create_connection(("127.0.0.1", port)) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(ConnectionError):  # The server has rejected the request early.
            for piece in wire:
                connection.sendall(base64.b64decode(piece))
                time.sleep(0.005)
        with contextlib.suppress(ConnectionError):  # A reset may follow the response.
            while b"\r\n\r\n" not in response and (received := connection.recv(65536)):
                response += received
    return base64.b64encode(response).decode()


async def wire_aio(client: onceward.AsyncClient, call: Told) -> Told:
    """Sends a raw request to an ASGI application on uvicorn."""
    import uvicorn  # noqa: PLC0415  # A driver starts for each scenario, and few need a server.

    runs: list[bool] = []

    async def charges(scope: Any, receive: Any, send: Any) -> None:
        runs.append(True)
        digest = hashlib.sha256(dict(scope["headers"])[b"x-note"])
        message: Told = {"more_body": True}
        while message.get("more_body"):
            message = await receive()
            digest.update(message["body"])
        headers = [(b"x-received", digest.hexdigest().encode())]
        await send({"type": "http.response.start", "status": call["handler"]["status"], "headers": headers})
        await send({"type": "http.response.body"})

    app = onceward.asgi.IdempotencyKey(charges, client, lambda scope: str(call["scope"]))
    server = uvicorn.Server(uvicorn.Config(app, lifespan="off", ws="none", log_level="error"))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        serving = asyncio.create_task(server.serve([listener]))
        response = await asyncio.to_thread(send_raw, port, call["wire"])
        server.should_exit = True
        await serving
    return {"response": response, "handler_runs": len(runs)}


def wire_threads(client: onceward.Client, call: Told) -> Told:
    """Sends a raw request to a WSGI application on Werkzeug's server."""
    from werkzeug.serving import make_server  # noqa: PLC0415
    from werkzeug.wsgi import get_input_stream  # noqa: PLC0415

    runs: list[bool] = []

    def charges(environ: Any, start_response: Any) -> list[bytes]:
        runs.append(True)
        digest = hashlib.sha256(environ["HTTP_X_NOTE"].encode("latin-1") + get_input_stream(environ).read())
        start_response(f"{call['handler']['status']} Created", [("X-Received", digest.hexdigest())])
        return []

    app = onceward.wsgi.IdempotencyKey(charges, client, lambda environ: str(call["scope"]))
    with make_server("127.0.0.1", 0, app) as server, ThreadPoolExecutor(1) as sender:
        response = sender.submit(send_raw, server.port, call["wire"])
        server.handle_request()
    return {"response": response.result(), "handler_runs": len(runs)}


def fail_marked(call: Told, runs: list[bool]) -> None:
    """A handler that raises its own Retryable or Fatal."""
    runs.append(True)
    raise (onceward.Fatal if call["handler"]["marks"] == "fatal" else onceward.Retryable)("marked")


def marked_aio(client: onceward.AsyncClient, call: Told, runs: list[bool]) -> Any:
    """A FastAPI application, because plain ASGI cannot report the error behind a response."""
    from fastapi import FastAPI, Response  # noqa: PLC0415

    app, (status, _, body) = FastAPI(), answer_of(call)
    app.add_exception_handler(onceward.OncewardError, lambda request, error: Response(body, status))
    app.router.route_class = import_module("onceward.fastapi").route(
        client, lambda: str(call["scope"]), **http_options_of(call)
    )
    app.add_api_route(call["path"], lambda: fail_marked(call, runs), methods=[call["method"]])
    return app


def marked_threads(client: onceward.Client, call: Told) -> Told:
    """Makes one request of a Flask view, for the same reason."""
    from flask import Flask  # noqa: PLC0415

    runs: list[bool] = []
    app, (status, _, body) = Flask(__name__), answer_of(call)
    app.register_error_handler(onceward.OncewardError, lambda error: (body, status))
    guard = import_module("onceward.flask").idempotent(client, lambda _: str(call["scope"]), **http_options_of(call))
    app.add_url_rule(call["path"], "charges", guard(lambda: fail_marked(call, runs)), methods=[call["method"]])
    response = app.test_client().open(call["path"], method=call["method"], headers=headers_of(call), data=call["body"])
    return told_of(response.status_code, list(response.headers), response.data, len(runs))


async def http_aio(client: onceward.AsyncClient, call: Told) -> Told:
    """Makes one request of an application on ASGI."""
    if "wire" in call:
        return await wire_aio(client, call)
    runs: list[bool] = []
    sent: list[Any] = []

    async def charges(scope: Any, receive: Any, send: Any) -> None:
        runs.append(True)
        if "inner" in call["handler"]:
            with contextlib.suppress(onceward.NotRun):
                await client.once("inner", key_of(onceward.attempt(), call["handler"]["inner"]), asyncio.sleep, 0)
        status, headers, body = answer_of(call)
        named = [(name.encode(), value.encode()) for name, value in headers]
        await send({"type": "http.response.start", "status": status, "headers": named})
        await send({"type": "http.response.body", "body": body})

    async def receive() -> Any:
        return {"type": "http.request", "body": call["body"].encode()}

    async def send(message: Any) -> None:
        sent.append(message)

    path, _, query = call["path"].partition("?")
    headers = [(name.lower().encode(), value.encode()) for name, value in headers_of(call)]
    scope = {"type": "http", "method": call["method"], "path": path, "query_string": query.encode(), "headers": headers}
    try:
        app = onceward.asgi.IdempotencyKey(charges, client, lambda scope: str(call["scope"]), **http_options_of(call))
    except ValueError as error:
        return {"rejected": str(error), "handler_runs": 0}
    try:
        await (marked_aio(client, call, runs) if "marks" in call["handler"] else app)(scope, receive, send)
    except RuntimeError:
        return {"handler_runs": len(runs)}
    answered = [(name.decode(), value.decode()) for name, value in sent[0]["headers"]]
    return told_of(sent[0]["status"], answered, b"".join(message["body"] for message in sent[1:]), len(runs))


def http_threads(client: onceward.Client, call: Told) -> Told:
    """Makes one request of an application on WSGI."""
    if "wire" in call:
        return wire_threads(client, call)
    if "marks" in call["handler"]:
        return marked_threads(client, call)
    runs: list[bool] = []
    answered: list[Any] = []

    def charges(environ: Any, start_response: Any) -> list[bytes]:
        runs.append(True)
        if "inner" in call["handler"]:
            with contextlib.suppress(onceward.NotRun):
                client.once("inner", key_of(onceward.attempt(), call["handler"]["inner"]), time.sleep, 0)
        status, headers, body = answer_of(call)
        start_response(f"{status} Answer", headers)
        return [body]

    path, _, query = call["path"].partition("?")
    body = call["body"].encode()
    environ = {
        "REQUEST_METHOD": call["method"],
        "PATH_INFO": path,
        "QUERY_STRING": query,
        "wsgi.input": io.BytesIO(body),
    }
    environ |= {"CONTENT_LENGTH": str(len(body)), "CONTENT_TYPE": call["content_type"]}
    environ |= {"HTTP_IDEMPOTENCY_KEY": call["key"]} if "key" in call else {}
    try:
        app = onceward.wsgi.IdempotencyKey(charges, client, lambda environ: str(call["scope"]), **http_options_of(call))
    except ValueError as error:
        return {"rejected": str(error), "handler_runs": 0}
    try:
        written = b"".join(app(environ, lambda status, headers: answered.extend([int(status[:3]), headers])))
    except RuntimeError:
        return {"handler_runs": len(runs)}
    return told_of(answered[0], answered[1], written, len(runs))


def charges_of(call: Told, runs: list[bool], is_async: bool) -> grpc.GenericRpcHandler:
    """The service whose calls are guarded."""

    def end(context: Any) -> Any:
        runs.append(True)
        if "status" in call["handler"]:
            return context.abort(grpc.StatusCode[call["handler"]["status"]], call["handler"].get("text", ""))
        return StringValue(value=call["handler"]["returns"])

    def charge(request: StringValue, context: Any) -> Any:
        return end(context)

    async def charge_aio(request: StringValue, context: Any) -> Any:
        return end(context)

    handler = grpc.unary_unary_rpc_method_handler(
        charge_aio if is_async else charge, StringValue.FromString, StringValue.SerializeToString
    )
    return grpc.method_handlers_generic_handler("conformance.Charges", {"Charge": handler})


def ask(port: int, call: Told, runs: list[bool]) -> Told:
    """Makes one call of the service."""
    with grpc.insecure_channel(f"127.0.0.1:{port}") as channel:
        stub = channel.unary_unary(METHOD, StringValue.SerializeToString, StringValue.FromString)
        told: Told = {}
        answered: Any
        try:
            response, answered = stub.with_call(StringValue(value=call["key"]), timeout=30)
            told["returns"] = response.value
        except grpc.RpcError as error:
            answered = error
        for name, value in answered.trailing_metadata():
            if name == "grpc-status-details-bin":
                retry = error_details_pb2.RetryInfo()
                status_pb2.Status.FromString(value).details[0].Unpack(retry)
                told["retry_after_ms"] = retry.retry_delay.ToMilliseconds()
        replayed = any(name == "idempotent-replayed" for name, _ in answered.initial_metadata())
        code, text = answered.code().name, answered.details()
    return told | {"code": code, "text": text, "replayed": replayed, "handler_runs": len(runs)}


async def grpc_aio(client: onceward.AsyncClient, call: Told) -> Told:
    """Makes one call of a server on asyncio."""
    runs: list[bool] = []
    method = method_of(call)
    guard = onceward.grpc.AsyncOnce(client, {METHOD: method}, lambda context: str(call["scope"]), **options_of(call))
    server = grpc.aio.server(interceptors=[guard])
    server.add_generic_rpc_handlers((charges_of(call, runs, True),))
    port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    try:
        return await asyncio.to_thread(ask, port, call, runs)
    finally:
        await server.stop(None)


def grpc_threads(client: onceward.Client, call: Told) -> Told:
    """Makes one call of a server with threads."""
    runs: list[bool] = []
    method = method_of(call)
    guard = onceward.grpc.Once(client, {METHOD: method}, lambda context: str(call["scope"]), **options_of(call))
    server = grpc.server(ThreadPoolExecutor(1), interceptors=[guard])
    server.add_generic_rpc_handlers((charges_of(call, runs, False),))
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        return ask(port, call, runs)
    finally:
        server.stop(None)
