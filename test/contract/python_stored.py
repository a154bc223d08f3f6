"""Run with a released client and then with the current one: the second run executes no effect.

Usage: python_stored.py SQLITE_FILE. Prints the number of effects that ran.
"""

import sqlite3
import sys
from dataclasses import make_dataclass

from pydantic import Field, SecretStr, create_model
from werkzeug import Client, Response

import onceward.testing
import onceward.wsgi

Paid = make_dataclass("Paid", [("order", str)])
Declined = make_dataclass("Declined", [("order", str), ("reason", str)])
Fees = create_model("Fees", fee=(int, Field(0, serialization_alias="feeCents")))
Order = create_model("Order", card=SecretStr, items=set[int])

client, bank, runs = onceward.Client(repeatable=True), sqlite3.connect(sys.argv[1]), []
bank.execute(onceward.SCHEMA)


def effect(value):
    runs.append(value)
    return value


def in_row(value):
    return onceward.attempt().in_tx(bank, effect, value)


for key, hint, value in [("union", Paid | Declined, Declined("17", "no funds")), ("alias", Fees, Fees(fee=30))]:
    order = Order(card="4242", items={8, 1})
    assert client.once("result", key, effect, value, returns=hint, fingerprint=order) == value
    # This client has no records, so only the row can prevent a second run.
    assert onceward.testing.client().once("row", key, in_row, value, returns=hint) == value

response = Response("receipt", 201, {"Location": "/charges/1"})
app = onceward.wsgi.IdempotencyKey(lambda *call: effect(response(*call)), client, lambda environ: "alice")
got = Client(app).post("/charges?v=1", json={"cents": 100}, headers={"Idempotency-Key": "17"})
assert (got.status_code, got.text, got.location) == (201, "receipt", "/charges/1")
print(len(runs))
