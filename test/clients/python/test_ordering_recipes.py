"""Runs the recipes of ordering.md from the page's text."""

from datetime import timedelta
from types import SimpleNamespace as Given
from unittest.mock import Mock, patch

import psycopg
import pytest
from support import example, until

import onceward


@pytest.fixture
def page(client, postgres, key):
    url = f"host={postgres} user=test dbname=postgres client_encoding=utf8 options=-csearch_path=ordering_{key}"
    names = dict.fromkeys(("OrderState", "Device"), Given)
    names.update(onceward=onceward, client=client, psycopg=psycopg, timedelta=timedelta, DATABASE_URL=url)
    for name in ("state", "stream-next"):
        exec(example(name, "ordering.md", "trials"), names)
    return Given(**names)


def outcome_of(call, *arguments):
    with pytest.raises(onceward.NotRun) as raised:
        call(*arguments)
    return raised.value.outcome


def test_a_complete_state_keeps_the_newest_version(page, key):
    def apply(status, version):
        page.mirror(Given(id=status, order=key, status=status, version=version))

    with psycopg.connect(page.DATABASE_URL, autocommit=True) as db:
        db.execute(f"CREATE SCHEMA ordering_{key}")
        db.execute("CREATE TABLE orders (id TEXT PRIMARY KEY, status TEXT, version BIGINT NOT NULL)")
        for status, version in (("paid", 1), ("shipped", 3), ("shipped", 3)):
            apply(status, version)
        assert outcome_of(apply, "packed", 2) is onceward.Outcome.STALE
        assert db.execute("SELECT status FROM orders").fetchall() == [("shipped",)]
        # The target rejects a write that a newer one has overtaken.
        db.execute("UPDATE orders SET status = 'returned', version = 5")
        apply("delivered", 4)
        assert db.execute("SELECT status FROM orders").fetchall() == [("returned",)]


def test_a_compare_and_set_rejects_a_stale_writer(page, key):
    writes = []

    def write(settings):
        if settings != "invalid":
            writes.append(settings)
        return settings != "invalid"

    device = Given(id=key, write=write)
    first = page.read_version(device)
    page.configure(device, "a", "eco", first)
    page.configure(device, "a", "eco", page.read_version(device))
    assert outcome_of(page.configure, device, "b", "turbo", first) is onceward.Outcome.STALE
    page.configure(device, "b", "turbo", page.read_version(device))
    with pytest.raises(onceward.Fatal, match="rejected the write"):
        page.configure(device, "d", "invalid", page.read_version(device))
    page.configure(device, "e", "quiet", page.read_version(device))
    assert writes == ["eco", "turbo", "quiet"]


def test_a_compare_and_set_blocks_other_writers_after_an_unknown_outcome(page, key):
    def is_held():
        with pytest.raises((TimeoutError, onceward.NotRun)) as raised:
            page.configure(Given(id=key, write=Mock(side_effect=TimeoutError)), "a", "slow", 0)
        return getattr(raised.value, "outcome", None) is onceward.Outcome.UNRESOLVED

    with onceward.Client(lease_time=0.2) as short_lease, patch.dict(page.configure.__globals__, client=short_lease):
        until(is_held)
    device = Given(id=key, write=Mock())
    assert outcome_of(page.configure, device, "b", "turbo", page.read_version(device)) is onceward.Outcome.CONFLICT
    device.write.assert_not_called()
