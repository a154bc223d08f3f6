"""TLS, tokens and roles against real sidecars, with both clients."""

import asyncio
import hashlib
import inspect
import json
import os
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import flask
import grpc
import pytest
from support import serving_grpc, until

import onceward

SECURED = json.loads(os.environ["TEST_SECURED"])
TOKENS = SECURED["tokens"]
TLS = {"address": SECURED["address"], "ca": SECURED["ca"]}
CALLER = {**TLS, "token": TOKENS["caller"]}
SAMPLED = f"00-{'1' * 32}-{'1' * 16}-01"


def certificate(name):
    pair = SECURED["client"][name]
    return {**TLS, "certificate": pair["certificate"], "private_key": pair["privateKey"]}


def replace(path, text):
    Path(f"{path}.new").write_text(text)
    os.replace(f"{path}.new", path)
    return path


def is_accepted(token, **options):
    with onceward.Client(**TLS, token=token, **options) as client:
        try:
            client.sequences.get("probe")
        except onceward.NotRun as error:
            assert error.outcome == "DENIED"
            return False
    return True


def grant(*tokens, namespaces=("default",)):
    """Sets the tokens of one caller in the access file."""
    callers = [one for one in json.loads(Path(SECURED["access"]).read_text())["callers"] if one["name"] != "rotating"]
    digests = [hashlib.sha256(token.encode()).hexdigest() for token in tokens]
    callers.append({"name": "rotating", "role": "caller", "namespaces": namespaces, "token_sha256": digests})
    replace(SECURED["access"], json.dumps({"callers": callers}))


@pytest.fixture(params=["blocking", "asyncio"])
def connect(request):
    """Opens a client, as a function that calls its methods from any thread."""
    loop, opened = asyncio.new_event_loop(), []
    thread = threading.Thread(target=loop.run_forever)
    thread.start()

    def open_client(**options):
        client = (onceward.Client if request.param == "blocking" else onceward.AsyncClient)(**options)

        def call(use):
            result = use(client)
            return asyncio.run_coroutine_threadsafe(result, loop).result() if inspect.iscoroutine(result) else result

        opened.append(call)
        return call

    yield open_client
    for call in opened:
        call(lambda client: client.close())
    loop.call_soon_threadsafe(loop.stop)
    thread.join()
    loop.close()


def pay(key, effect=lambda: "receipt", **options):
    return lambda client: client.once("pay", key, effect, returns=str, **options)


@pytest.mark.parametrize("options", [CALLER, certificate("good")], ids=["token", "certificate"])
def test_streams_and_unary_calls_are_authenticated(connect, key, options):
    call = connect(**options)
    assert call(pay(key)) == call(pay(key, pytest.fail, traceparent=lambda: SAMPLED)) == "receipt"
    assert call(lambda client: client.sequences.advance(key, 1, mode="MONOTONIC")).outcome == "ADVANCED"


def test_variables_configure_the_client_and_options_win(monkeypatch, tmp_path, key):
    def pays(**options):
        with onceward.Client(**options) as client:
            return client.handle("pay", key, str).error is None

    for name, value in certificate("good").items():
        monkeypatch.setenv(f"ONCEWARD_{'' if name == 'address' else 'CALLER_'}{name.upper()}", value)
    assert pays()
    monkeypatch.setenv("ONCEWARD_TOKEN", TOKENS["unknown"])
    assert (pays(), pays(token_file=replace(tmp_path / "token", TOKENS["caller"]))) == (False, True)
    monkeypatch.setenv("ONCEWARD_TOKEN", "")
    monkeypatch.setenv("ONCEWARD_TOKEN_FILE", str(replace(tmp_path / "token", TOKENS["observer"])))
    assert (pays(), pays(token=TOKENS["caller"])) == (False, True)
    monkeypatch.setenv("ONCEWARD_CALLER_CA", "")
    monkeypatch.setenv("SSL_CERT_FILE", SECURED["ca"])  # Stands for the system's CAs.
    assert pays(token=TOKENS["caller"])


REJECTED = {
    "no credential": (TLS, "DENIED", "no token and no client certificate"),
    "unknown token": ({**TLS, "token": TOKENS["unknown"]}, "DENIED", "token is not in the sidecar's access file"),
    "observer": ({**TLS, "token": TOKENS["observer"]}, "DENIED", "observer"),
    "foreign namespace": ({**CALLER, "namespace": "refunds"}, "DENIED", "refunds"),
    "expired certificate": (certificate("expired"), "DENIED", "client certificate .*expired"),
    "foreign certificate": (certificate("foreign"), "DENIED", "client certificate .*CA"),
    "plaintext": ({"address": TLS["address"].removeprefix("https://")}, "DENIED", "accepts only TLS"),
    "foreign server": ({**CALLER, "ca": SECURED["foreignCa"]}, "NO_ANSWER", "not trusted.*self signed certificate in"),
    "expired server": (SECURED["expired"], "NO_ANSWER", "not trusted.*certificate has expired"),
    "wrong host name": (SECURED["wrongName"], "NO_ANSWER", "not trusted.*Hostname Verification"),
    "server without TLS": ({"address": f"https://{os.environ['ONCEWARD_ADDRESS']}"}, "NO_ANSWER", "does not use TLS"),
}


@pytest.mark.parametrize(("options", "outcome", "cause"), REJECTED.values(), ids=REJECTED)
def test_a_rejection_names_its_cause_and_keeps_the_message(connect, key, options, outcome, cause):
    call = connect(**options)
    with pytest.raises(onceward.NotRun, match=cause) as error:
        call(pay(key, pytest.fail))
    assert (error.value.outcome, "ow_" in str(error.value)) == (outcome, False)
    assert call(lambda client: client.handle("pay", key, pytest.fail)).action == "later"


def test_a_middleware_responds_with_503_and_logs_the_cause(key, caplog):
    app = flask.Flask(__name__)
    app.post("/pay")(lambda: pytest.fail("the view ran"))
    with onceward.Client(**TLS, token=TOKENS["unknown"]) as client:
        app.wsgi_app = onceward.wsgi.IdempotencyKey(app.wsgi_app, client, lambda environ: "alice")
        statuses = [app.test_client().post("/pay", headers={"idempotency-key": key}).status_code for _ in range(2)]
    assert (statuses, caplog.text.count("not in the sidecar's access file")) == ([503, 503], 1)


def test_a_grpc_server_hides_a_denial_from_its_callers(key):
    handler = grpc.unary_unary_rpc_method_handler(lambda request, context: b"the handler ran")
    with onceward.Client(**TLS, token=TOKENS["observer"]) as client, serving_grpc(client, handler) as charge:
        call = charge(key)
        assert (call.code().name, "observer" in call.details()) == ("UNAVAILABLE", False)


def test_files_may_have_a_byte_order_mark_and_crlf(tmp_path, key):
    def saved(name, text):
        return replace(tmp_path / name, "\ufeff" + text.replace("\n", "\r\n"))

    files = {
        name: saved(name, Path(path).read_text()) for name, path in certificate("good").items() if name != "address"
    }
    for options in (files, {"ca": files["ca"], "token_file": saved("token", TOKENS["caller"] + "\n")}):
        with onceward.Client(TLS["address"], **options) as client:
            assert pay(key)(client) == "receipt"


def test_wrong_options_fail_at_once_without_showing_a_secret(tmp_path):
    token, good = TOKENS["caller"], certificate("good")
    (tmp_path / "utf16").write_text(token, encoding="utf-16")
    for options, cause in [
        ({"address": "sidecar.invalid:7600", "token": token}, "unencrypted.*https://.*ONCEWARD_CALLER_PLAINTEXT"),
        ({"address": "127.0.0.1.invalid:7600", "token": token}, "unencrypted"),
        ({"address": f"https://user:{token}@sidecar.invalid"}, "https://host:port"),
        ({"ca": TLS["ca"]}, "does not use TLS"),
        ({"token": token, "token_file": tmp_path}, "remove one"),
        ({"token": f"Bearer {token}"}, "without spaces"),
        ({"token_file": token}, "path of a file"),
        ({"token_file": tmp_path / "missing"}, "No such file"),
        ({"token_file": tmp_path / "utf16"}, "UTF-16"),
        ({"token_file": replace(tmp_path / "empty", "\n")}, "is empty"),
        ({**TLS, "ca": good["private_key"]}, "no valid PEM certificate"),
        ({**good, "private_key": None}, "needs both"),
        ({**good, "private_key": certificate("foreign")["private_key"]}, "matching"),
    ]:
        with pytest.raises(ValueError, match=cause) as error:
            onceward.Client(**options)
        assert token not in str(error.value)


def test_a_token_may_be_sent_in_plaintext_to_loopback_or_in_a_mesh(monkeypatch, tmp_path):
    # A client connects only for its first call.
    for address in ("localhost:1", "127.0.0.2:1", "[::1]:1", f"unix:{tmp_path}/s"):
        onceward.Client(address, token="ow_a")
    onceward.Client("sidecar.invalid:7600", token="ow_a", plaintext=True)
    monkeypatch.setenv("ONCEWARD_CALLER_PLAINTEXT", "true")
    onceward.Client("sidecar.invalid:7600", token="ow_a")
    with pytest.raises(ValueError, match="unencrypted"):
        onceward.Client("sidecar.invalid:7600", token="ow_a", plaintext=False)


def test_no_call_fails_while_the_token_and_tls_files_are_rotated(connect, tmp_path, key):
    old, new, done = f"ow_old{key}", f"ow_new{key}", threading.Event()
    grant(old, new)
    until(lambda: is_accepted(new))
    authorities = Path(TLS["ca"]).read_text()
    token_file, ca = replace(tmp_path / "token", old), replace(tmp_path / "ca", authorities)
    call = connect(address=TLS["address"], ca=ca, token_file=token_file)

    def load(name):
        count = 0
        while count == 0 or not done.wait(0.01):
            count += 1
            assert call(pay(f"{key}-{name}-{count}")) == "receipt"

    with ThreadPoolExecutor() as pool:
        workers = [pool.submit(load, name) for name in "abc"]
        try:
            call(pay(key))
            replace(token_file, new)
            replace(ca, authorities + Path(SECURED["foreignCa"]).read_text())
            grant(new)
            until(lambda: not is_accepted(old))
            call(pay(key))
            replace(token_file, "")  # The last good files stay in use.
            ca.unlink()
            done.wait(1.1)
        finally:
            done.set()
    assert [worker.exception() for worker in workers] == [None] * 3


def test_complete_waits_for_the_new_token(connect, tmp_path, key, caplog):
    old, new = f"ow_old{key}", f"ow_new{key}"
    grant(old)
    until(lambda: is_accepted(old))
    call = connect(**TLS, token_file=replace(tmp_path / "token", old))

    def effect():
        grant(new)
        until(lambda: is_accepted(new))
        caplog.clear()
        revoked.set()
        return "receipt"

    with ThreadPoolExecutor() as pool:
        revoked = threading.Event()
        paid = pool.submit(call, pay(key, effect))
        until(lambda: paid.done() or (revoked.is_set() and "denied access" in caplog.text))
        replace(tmp_path / "token", new)
    assert paid.result() == call(pay(key, pytest.fail)) == "receipt"


def test_a_message_whose_complete_is_denied_is_not_acknowledged(key):
    token = f"ow_{key}"
    grant(token)
    until(lambda: is_accepted(token))

    def effect():
        grant(token, namespaces=["payments"])
        until(lambda: not is_accepted(token))

    with onceward.Client(**TLS, token=token) as client:
        verdict = client.handle("pay", key, effect)
    assert (verdict.action, type(verdict.error), verdict.error.outcome) == ("later", onceward.NotStored, "DENIED")


def test_a_renewed_certificate_is_used_without_a_restart(connect, tmp_path, key):
    def install(name):
        pair = certificate(name)
        return {part: replace(tmp_path / part, Path(pair[part]).read_text()) for part in ("certificate", "private_key")}

    call = connect(**TLS, **install("expired"))
    with pytest.raises(onceward.NotRun, match="expired"):
        call(pay(key))
    install("good")
    assert call(pay(key)) == "receipt"
