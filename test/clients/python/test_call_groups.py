"""What the shared scenarios cannot show of the warning for two effects with one address."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import onceward
from onceward._call_groups import OWNERS
from onceward._transport.runtime import run_blocking

pytestmark = pytest.mark.filterwarnings("error")


async def test_concurrent_steps_with_one_name_warn_once(aclient, key, caplog):
    flow = aclient.workflow(key, key, retention=0)
    await asyncio.gather(*(flow.step("ship", asyncio.sleep, 0.05) for _ in range(3)))
    assert ["its own step name" in text for text in caplog.messages] == [True]


def test_inner_calls_in_other_threads_warn_once(client, key, caplog):
    def pay_sellers():
        attempt = onceward.attempt()
        with ThreadPoolExecutor(3) as threads:
            return list(threads.map(lambda seller: client.once(key, attempt.downstream_key, str, seller), "abc"))

    assert len(set(client.once("order", key, pay_sellers))) == 1
    assert ["downstream_key_of(part)" in text for text in caplog.messages] == [True]


def test_an_attempt_remembers_at_most_1000_keys_until_it_ends(client, key):
    def effect():
        keys = [onceward.attempt().downstream_key_of(str(part)) for part in range(1500)]
        return [keys, sum(key in OWNERS for key in keys)]

    keys, remembered = client.once("order", key, effect)
    assert (remembered, sum(key in OWNERS for key in keys)) == (1000, 0)


def test_a_takeover_in_the_same_process_does_not_warn(client, key, caplog):
    def pay():
        return client.once(key, onceward.attempt().downstream_key_of("charge"), str, "paid")

    def stalled():
        attempt = onceward.attempt()
        inner_key = attempt.downstream_key_of("charge")

        def second():
            pay()
            paid.set()
            resumed.wait(30)

        run_blocking(attempt._end_lease())
        threads.submit(client.once, "order", key, second, repeatable=True)
        assert paid.wait(30)
        client.once(key, inner_key, str, "paid twice")
        resumed.set()
        raise InterruptedError

    paid, resumed = threading.Event(), threading.Event()
    with ThreadPoolExecutor(1) as threads, pytest.raises(InterruptedError):
        client.once("order", key, stalled, repeatable=True)
    assert caplog.messages == []
