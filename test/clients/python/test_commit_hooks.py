"""An effect in a commit hook debits, charges and credits. Its provider fails once, and the caller retries."""

import django.db
import pytest
from connections import ask
from django_project import Payment
from sqlalchemy import create_engine, event
from sqlalchemy.orm import Session
from support import LONG_LEASE, insert, postgres_url, record_of

import onceward
from onceward.v1.types_pb2 import Record


@pytest.fixture
def charges():
    return []


@pytest.fixture
def pay(client, key, charges):
    failures = [onceward.Retryable("the provider is unavailable", after=0)]

    def book(write):
        write()
        if failures:
            raise failures.pop()
        charges.append(key)
        write()

    def pay(tx, write):
        client.once(key, key, lambda: onceward.attempt().in_tx(tx, book, write), **LONG_LEASE)

    return pay


def test_djangos_on_commit_charges_once(pay, key, rows, charges):
    def request():
        with django.db.transaction.atomic():
            django.db.transaction.on_commit(lambda: pay(django.db.connection, lambda: Payment.objects.create(ref=key)))

    with pytest.raises(onceward.Retryable, match="unavailable"):
        request()
    assert rows() == 0
    for _ in range(2):
        request()
    assert (len(charges), rows(), record_of(key, key).state) == (1, 2, Record.SUCCEEDED)


def commit_with_hook(engine, hook):
    with Session(engine) as session:
        event.listen(session, "after_commit", hook, once=True)
        ask(session, "SELECT 1")
        session.commit()


def test_sqlalchemys_after_commit_charges_once_in_a_new_session(pay, key, rows, charges):
    engine = create_engine(postgres_url())

    def in_new_session(_):
        with Session(engine) as session:
            pay(session, lambda: ask(session, insert(key)))

    with pytest.raises(onceward.Retryable, match="unavailable"):
        commit_with_hook(engine, in_new_session)
    assert rows() == 0
    for _ in range(2):
        commit_with_hook(engine, in_new_session)
    assert (len(charges), rows(), record_of(key, key).state) == (1, 2, Record.SUCCEEDED)


def test_the_committed_session_fails_before_the_effect(pay, key, rows, charges):
    engine = create_engine(postgres_url())
    with pytest.raises(onceward.Retryable, match="'committed' state"):
        commit_with_hook(engine, lambda session: pay(session, lambda: ask(session, insert(key))))
    assert (len(charges), rows(), record_of(key, key).state) == (0, 0, Record.RETRYABLE)
