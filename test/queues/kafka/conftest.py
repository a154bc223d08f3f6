"""Fixtures for the tests of the Python adapter. kafka.ci.test.ts starts the servers."""

import os

import pytest
from topics import Topic

import onceward


@pytest.fixture(scope="session")
def client():
    with onceward.Client(os.environ["ONCEWARD_ADDRESS"]) as client:
        yield client


@pytest.fixture
def topic(client):
    return Topic(client)
