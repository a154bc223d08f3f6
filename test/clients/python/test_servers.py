"""The middlewares under real servers, beside a sidecar at ONCEWARD_ADDRESS."""

import asyncio
import threading
import uuid
import wsgiref.simple_server

import httpx
import pytest
from fastapi import BackgroundTasks, FastAPI, Header, Response, UploadFile
from fastapi.responses import StreamingResponse
from support import serving

import onceward
import onceward.asgi
import onceward.wsgi


class Payments:
    """A service with FastAPI, and what it has done."""

    def __init__(self):
        self.charged = []
        self.mailed = []
        self.may_end = asyncio.Event()
        self.client = onceward.AsyncClient()
        self.app = FastAPI()
        self.app.add_middleware(
            onceward.asgi.IdempotencyKey,
            client=self.client,
            scope=lambda scope: dict(scope["headers"])[b"user"].decode(),
        )

        @self.app.middleware("http")  # Turns every answer into a stream.
        async def add_header(request, call_next):
            response = await call_next(request)
            response.headers["x-seen"] = "yes"
            return response

        @self.app.post("/charges", status_code=201)
        async def charge(order: dict, later: BackgroundTasks, response: Response):
            self.charged.append(order["id"])
            if order.get("slow"):
                await self.may_end.wait()
            if order.get("broken"):
                raise RuntimeError("the provider's answer timed out")
            later.add_task(self.mail, order["id"])
            response.headers["location"] = f"/charges/{len(self.charged)}"
            return {"order": order["id"], "attempt": onceward.attempt().number}

        @self.app.post("/files")
        async def upload(file: UploadFile):
            self.charged.append(file.filename)
            return {"bytes": len(await file.read())}

        @self.app.post("/long")
        async def long():
            self.charged.append("long")
            return StreamingResponse(iter([b"x" * 500_000] * 4), media_type="text/plain")

        @self.app.get("/charges")
        async def charges(user: str = Header()):
            return self.charged

    async def mail(self, order):
        await self.may_end.wait()
        self.mailed.append(order)


def keyed(key=None):
    return {"idempotency-key": key or str(uuid.uuid4())}


def run(test):
    """Runs a test of the service."""

    async def all_of_it():
        payments = Payments()
        async with serving(payments.app) as http:
            await test(payments, http)
        await payments.client.close()

    asyncio.run(all_of_it())


def test_a_double_click_charges_once_and_both_get_the_answer():
    async def test(payments, http):
        payments.may_end.set()
        key = keyed()
        answers = await asyncio.gather(*(http.post("/charges", json={"id": "7"}, headers=key) for _ in range(5)))
        assert payments.charged == ["7"]
        assert {(answer.status_code, answer.text, answer.headers["location"]) for answer in answers} == {
            (201, '{"order":"7","attempt":1}', "/charges/1")
        }
        assert sorted("idempotent-replayed" in answer.headers for answer in answers) == [False, True, True, True, True]
        assert {answer.headers["x-seen"] for answer in answers} == {"yes"}
        other = await http.post("/charges", json={"id": "8"}, headers=key)
        assert (other.status_code, other.json()["title"]) == (422, "Unprocessable Entity")

    run(test)


def test_the_answer_does_not_wait_for_what_the_application_does_after_it():
    async def test(payments, http):
        answer = await http.post("/charges", json={"id": "7"}, headers=keyed())
        assert (answer.status_code, payments.mailed) == (201, [])
        payments.may_end.set()
        while not payments.mailed:  # noqa: ASYNC110
            await asyncio.sleep(0.01)

    run(test)


def test_whoever_hangs_up_and_comes_back_gets_the_answer():
    async def test(payments, http):
        key = keyed()
        with pytest.raises(httpx.ReadTimeout):
            await http.post("/charges", json={"id": "7", "slow": True}, headers=key, timeout=1)
        payments.may_end.set()
        answer = await http.post("/charges", json={"id": "7", "slow": True}, headers=key)
        assert (answer.status_code, payments.charged) == (201, ["7"])

    run(test)


def test_a_handler_that_breaks_is_not_run_again():
    async def test(payments, http):
        key = keyed()
        order = {"id": "7", "broken": True}
        assert (await http.post("/charges", json=order, headers=key)).status_code == 500
        again = await http.post("/charges", json=order, headers=key, timeout=60)
        assert (again.status_code, payments.charged) == (409, ["7"])

    run(test)


def test_a_form_that_is_sent_again_is_the_same_request():
    async def test(payments, http):
        key = keyed()
        answers = [await http.post("/files", files={"file": ("a.txt", b"abc")}, headers=key) for _ in range(2)]
        assert [answer.json() for answer in answers] == [{"bytes": 3}, {"bytes": 3}]
        assert payments.charged == ["a.txt"]

    run(test)


def test_a_long_answer_arrives_whole_and_is_not_kept():
    async def test(payments, http):
        key = keyed()
        answers = [await http.post("/long", headers=key) for _ in range(2)]
        assert (answers[0].status_code, len(answers[0].content)) == (200, 2_000_000)
        assert (answers[1].status_code, payments.charged) == (409, ["long"])

    run(test)


def test_others_pass():
    async def test(payments, http):
        payments.may_end.set()
        for _ in range(2):
            assert (await http.get("/charges", headers=keyed("k"))).status_code == 200
        assert (
            await http.post("/charges", content=b"{", headers={"content-type": "application/json"})
        ).status_code == 422

    run(test)


class Quiet(wsgiref.simple_server.WSGIRequestHandler):
    def log_message(self, *arguments):
        pass


def test_an_application_on_wsgi_runs_once():
    bodies = []

    def charge(environ, start_response):
        bodies.append(environ["wsgi.input"].read(int(environ["CONTENT_LENGTH"])))
        start_response("201 Created", [("Content-Type", "text/plain"), ("Location", f"/charges/{len(bodies)}")])
        yield b"charged "
        yield str(onceward.attempt().number).encode()

    with onceward.Client() as client:
        app = onceward.wsgi.IdempotencyKey(charge, client, lambda environ: environ["HTTP_USER"])
        server = wsgiref.simple_server.make_server("127.0.0.1", 0, app, handler_class=Quiet)
        serving_thread = threading.Thread(target=server.serve_forever)
        serving_thread.start()
        url = f"http://127.0.0.1:{server.server_port}/charges"
        headers = {"user": "alice", **keyed()}
        answers = [httpx.post(url, content=b"7", headers=headers) for _ in range(2)]
        server.shutdown()
        serving_thread.join()
        server.server_close()
    assert [(answer.status_code, answer.text, answer.headers["location"]) for answer in answers] == [
        (201, "charged 1", "/charges/1")
    ] * 2
    assert bodies == [b"7"]
