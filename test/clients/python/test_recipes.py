"""The README's recipes get a duplicate, also concurrently, and then a different effect on the same entity."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from datetime import timedelta
from types import SimpleNamespace as Given

import psycopg
import pytest
import stripe
from provider import serving_stripe
from support import example

import onceward
from onceward import testing

pytestmark = pytest.mark.filterwarnings("error")


@pytest.fixture
def page(client, postgres, key, caplog):
    """The recipes' functions, with a provider and a carrier that write a row for every request."""
    url = f"host={postgres} user=test dbname=postgres options=-csearch_path=recipes_{key}"

    def sql(text, *values):
        with psycopg.connect(url) as db:
            cursor = db.execute(text, values or None)
            return cursor.fetchone() if cursor.description else None

    def request(kind, reference):
        sql("INSERT INTO requests VALUES (%s, %s)", kind, reference)
        time.sleep(0.05)  # So that the duplicates arrive meanwhile.
        return reference

    sql(f"CREATE SCHEMA recipes_{key}; {onceward.SCHEMA}; CREATE TABLE requests (kind TEXT, reference TEXT)")
    sql("CREATE TABLE accounts (id INT, cents INT); INSERT INTO accounts VALUES (1, 1000), (2, 1000)")
    names = dict.fromkeys(("Payment", "Refund", "Checkout"), Given)
    names.update(onceward=onceward, client=client, psycopg=psycopg, timedelta=timedelta, DATABASE_URL=url, sql=sql)
    names["provider"] = Given(charge=lambda card, cents, reference: request("charge", reference))
    names["stripe"] = stripe
    names["carrier"] = Given(ship=lambda parcel, reference: request("ship", reference))
    names["count"] = lambda kind: sql("SELECT count(*), count(DISTINCT reference) FROM requests WHERE kind = %s", kind)
    for name in ("transaction", "provider", "workflow"):
        exec(example(name, "README.md", "trials"), names)
    yield Given(**names)
    assert caplog.get_records("call") == []


def duplicate(recipe, **fields):
    """Makes the call four times concurrently, and once more afterwards."""
    with ThreadPoolExecutor(4) as threads:
        results = {*threads.map(recipe, [Given(**fields)] * 4), recipe(Given(**fields))}
    assert len(results) == 1


def test_the_transaction(page, key):
    for payment, balance in (("first", 900), ("second", 800)):
        duplicate(page.debit, id=f"{key} {payment}", account=1, cents=100)
        assert page.sql("SELECT array_agg(cents ORDER BY id) FROM accounts") == ([balance, 1000],)
    with pytest.raises(onceward.NotRun, match="another request"):
        page.debit(Given(id=f"{key} first", account=2, cents=100))
    with pytest.raises(onceward.Fatal, match="no such account"):
        page.debit(Given(id=f"{key} third", account=3, cents=100))


def test_the_transaction_survives_a_crash_with_an_exact_balance(page):
    payment = Given(id="first", account=1, cents=1000)
    with testing.isolated():
        testing.crash_after_effect()
        with pytest.raises(onceward.NotStored):
            page.debit(payment)
        page.debit(payment)
        with pytest.raises(onceward.Fatal, match="insufficient funds"):
            page.debit(Given(id="second", account=1, cents=1000))
    assert page.sql("SELECT cents FROM accounts WHERE id = 1") == (0,)


@pytest.fixture
def provider():
    with serving_stripe() as provider:
        yield provider


def test_the_provider(page, provider, key):
    for number in (1, 2):
        duplicate(page.send_refund, id=f"{key} {number}", charge="charge-1", cents=100)
        assert (provider.requests, len(provider.payments)) == (number, number)
    with pytest.raises(onceward.NotRun, match="another request"):
        page.send_refund(Given(id=f"{key} 1", charge="charge-1", cents=200))


@pytest.mark.parametrize("status", [429, 503, 409, 500])
def test_the_provider_pays_once_after_a_failure(page, provider, key, status):
    refund = Given(id=key, charge="charge-1", cents=100)
    provider.faults.append(status)
    with pytest.raises(stripe.StripeError, match=str(status)):
        page.send_refund(refund)
    with pytest.raises(stripe.APIError) if status == 500 else nullcontext():  # Stripe replays a 500.
        assert page.send_refund(refund) == "re_0"
    assert (provider.requests, len(provider.payments)) == (2, 1)


@pytest.mark.parametrize(("charge", "faults"), [("refunded", []), ("disputed", []), ("charge-1", [402])])
def test_the_providers_decision_is_final(page, provider, key, charge, faults):
    provider.faults += faults
    for kind in (onceward.Fatal, onceward.NotRun):
        with pytest.raises(kind, match="the provider responded with 40"):
            page.send_refund(Given(id=key, charge=charge, cents=100))
    assert (provider.requests, provider.payments) == (1, {})


def test_the_workflow(page, key):
    for number in (1, 2):
        duplicate(page.check_out, id=f"{key} {number}", card="card-1", cents=100, parcels=["a", "b", "c"])
        assert (page.count("charge"), page.count("ship")) == ((number, number), (3 * number, 3 * number))
    with pytest.raises(onceward.NotRun, match="another request"):
        page.check_out(Given(id=f"{key} 1", card="card-2", cents=100, parcels=["a", "b", "c"]))
