"""gRPC server interceptors that run a call once and replay its response to retries."""

from __future__ import annotations

import inspect
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, Unpack

import grpc
import grpc.aio

from ._client import AsyncClient, Client
from ._errors import NotRun
from ._guarded_call import Ambiguous, GuardedCall, Method
from ._options import Options, check_names
from ._pending import is_rolled_back
from ._results.values import Result

__all__ = ["Ambiguous", "AsyncOnce", "Method", "Methods", "Once"]

Methods = Mapping[str, "Method | Callable[[Any], str]"]
"""Maps a full method name, such as `/pay.v1.Payments/Charge`, to a function that returns the key, or to a `Method`."""


class _Guard:
    """The configuration that both interceptors share."""

    def __init__(self, methods: Methods, options: Options) -> None:
        self._methods = {
            name: method if isinstance(method, Method) else Method(method) for name, method in methods.items()
        }
        for name in self._methods:
            if name.count("/") != 2 or not name.startswith("/"):
                raise ValueError(f"{name!r} is not a full method name, such as /pay.v1.Payments/Charge")
        check_names(options)
        self._options = options

    def _of(self, name: str, handler: Any) -> Method | None:
        """Returns the configuration of a guarded method, or None if the method is not guarded."""
        method = self._methods.get(name)
        if method is None or handler is None:
            return None
        if handler.request_streaming or handler.response_streaming:
            raise TypeError(f"{name} is a streaming method and cannot be replayed: remove it from the guarded methods")
        return method


class AsyncOnce(_Guard, grpc.aio.ServerInterceptor):
    """Runs the handler of the given methods once per key, and replays its response to retries.

    Other calls pass through. UNAUTHENTICATED, ABORTED and RESOURCE_EXHAUSTED leave the outcome unknown, so put the
    interceptors that authenticate and limit rates first, or set `Method.retry_on`.

    `scope` returns the owner of the key, such as the id of the user or tenant, so that clients cannot read each other's
    responses. It receives the context of the call, and may be async.
    """

    def __init__(
        self,
        client: AsyncClient,
        methods: Methods,
        scope: Callable[[Any], str | Awaitable[str]],
        **options: Unpack[Options],
    ) -> None:
        super().__init__(methods, options)
        self._client = client
        self._scope = scope

    async def intercept_service(self, continuation: Any, handler_call_details: Any) -> Any:
        handler = await continuation(handler_call_details)
        method = self._of(handler_call_details.method, handler)
        if method is None:
            return handler
        name = handler_call_details.method[1:]

        async def answer(request: Any, context: Any) -> Any:
            owner = self._scope(context)
            call = GuardedCall(method, handler, request, context)
            try:
                key = call.key_of(await owner if inspect.isawaitable(owner) else owner)
                stored = await self._client.once(name, key, run, call, **call.options(self._options, detached=True))
            except NotRun as error:
                self._client._sidecar().warn_of_outage(error)
                call.reject(error)
            except Exception as error:
                if not call.has_run or (call.failure is None and is_rolled_back(error)):
                    raise
            else:
                if not call.has_run:
                    await context.send_initial_metadata(_REPLAYED)
                    call.replay(stored)
            if call.failure is not None:
                context.set_trailing_metadata(call.failure.trailing)
                await context.abort(call.failure.code, call.failure.text)
            return call.answer()

        async def run(call: GuardedCall) -> Result:
            call.has_run = True
            try:
                response = handler.unary_unary(call.request, call)
                call.response = await response if inspect.isawaitable(response) else response
            except Exception as error:
                call.fail(error)
            return call.result()

        return _handler(answer, handler)


class Once(_Guard, grpc.ServerInterceptor):
    """Like `AsyncOnce`, for threaded servers."""

    def __init__(
        self, client: Client, methods: Methods, scope: Callable[[Any], str], **options: Unpack[Options]
    ) -> None:
        super().__init__(methods, options)
        self._client = client
        self._scope = scope

    def intercept_service(self, continuation: Any, handler_call_details: Any) -> Any:
        handler = continuation(handler_call_details)
        method = self._of(handler_call_details.method, handler)
        if method is None:
            return handler
        name = handler_call_details.method[1:]

        def answer(request: Any, context: Any) -> Any:
            call = GuardedCall(method, handler, request, context)
            try:
                key = call.key_of(self._scope(context))
                stored = self._client.once(name, key, run, call, **call.options(self._options))
            except NotRun as error:
                self._client._sidecar().warn_of_outage(error)
                call.reject(error)
            except Exception as error:
                if not call.has_run or (call.failure is None and is_rolled_back(error)):
                    raise
            else:
                if not call.has_run:
                    context.send_initial_metadata(_REPLAYED)
                    call.replay(stored)
            if call.failure is not None:
                context.set_trailing_metadata(call.failure.trailing)
                context.abort(call.failure.code, call.failure.text)
            return call.answer()

        def run(call: GuardedCall) -> Result:
            call.has_run = True
            try:
                call.response = handler.unary_unary(call.request, call)
            except Exception as error:
                call.fail(error)
            return call.result()

        return _handler(answer, handler)


_REPLAYED = (("idempotent-replayed", "true"),)


def _handler(answer: Callable[[Any, Any], Any], handler: Any) -> Any:
    """Builds a handler that returns serialized bytes, so that a replay does not need the response's type."""
    return grpc.unary_unary_rpc_method_handler(answer, handler.request_deserializer, None)
