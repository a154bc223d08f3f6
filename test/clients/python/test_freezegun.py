"""The test client under a frozen clock."""

from unittest.mock import Mock

import pytest
from freezegun import freeze_time

import onceward


@pytest.mark.parametrize("date", ["2020-01-01", "2100-01-01"])
def test_an_effect_that_failed_under_a_frozen_clock_runs_afterwards(onceward_client, date):
    with freeze_time(date), pytest.raises(OSError, match="timeout"):
        onceward_client.once("charge", "k", Mock(side_effect=OSError("timeout")), repeatable=True)
    assert onceward_client.once("charge", "k", lambda: "receipt", repeatable=True, wait=0) == "receipt"


def test_a_wait_ends(onceward_client):
    with freeze_time("2020-01-01") as clock:
        with pytest.raises(OSError, match="timeout"):
            onceward_client.once("charge", "k", Mock(side_effect=OSError("timeout")))
        with pytest.raises(onceward.NotRun, match="another attempt is running"):
            onceward_client.once("charge", "k", pytest.fail, wait=0.1)
        clock.tick(30)
        with pytest.raises(onceward.NotRun, match="is unknown"):
            onceward_client.once("charge", "k", pytest.fail)
