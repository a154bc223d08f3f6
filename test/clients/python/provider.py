"""A stand-in for Stripe's API on loopback. test/support/stripe.ts describes its rules."""

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from unittest.mock import patch

import stripe

Reply = tuple[int, dict[str, object]]


def failure(status: int, code: str | None = None) -> Reply:
    kind = "card_error" if status == 402 else "api_error" if status >= 500 else "invalid_request_error"
    return status, {"error": {"type": kind, "code": code, "message": f"the provider responded with {status}"}}


class Provider(HTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.faults: list[int] = []
        """The statuses of the next requests. A 409 or a 500 follows the payment."""
        self.payments: dict[str, Reply] = {}
        self.requests = 0

    def pay(self, key: str, body: bytes) -> Reply:
        self.requests += 1
        fault = self.faults.pop(0) if self.faults else None
        if b"charge=refunded" in body:
            return failure(400, "charge_already_refunded")
        if b"charge=disputed" in body:
            return failure(400, "charge_disputed")
        if fault in (None, 409, 500):
            self.payments.setdefault(key, failure(500) if fault == 500 else (200, {"id": f"re_{len(self.payments)}"}))
        return failure(fault) if fault else self.payments[key]


class Handler(BaseHTTPRequestHandler):
    server: Provider

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.reply(*self.server.pay(self.headers["Idempotency-Key"], body))

    def do_GET(self) -> None:
        """Fails with the status at the end of the path."""
        self.reply(*failure(int(self.path.rpartition("/")[2])))

    def reply(self, status: int, body: object) -> None:
        self.send_response_only(status)
        if status != 503:  # A proxy's error may have no date.
            self.send_header("Date", self.date_time_string())
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


@contextmanager
def serving_stripe() -> Iterator[Provider]:
    """Starts the stand-in, and points the SDK at it."""
    settings = {"api_key": "sk_test_dummy", "max_network_retries": 0, "enable_telemetry": False}
    with Provider() as server, patch.multiple(stripe, api_base=server.url, **settings):
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield server
        finally:
            server.shutdown()
