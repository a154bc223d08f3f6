"""Charges an account once per payment, even with retries and if the process is killed.

It needs `onceward serve`, PostgreSQL at DATABASE_URL and, with the checkout at ../onceward:
`pip install ../onceward/clients/python "psycopg[binary]" fastapi uvicorn`.
Run `uvicorn payments:app`, then run `curl -X POST http://127.0.0.1:8000/payments/17` twice.
"""

import math
import os
from dataclasses import dataclass

import psycopg
from fastapi import FastAPI, HTTPException

import onceward

DECLINED = "the charge was declined"

client = onceward.Client()  # ONCEWARD_ADDRESS, or 127.0.0.1:7600
app = FastAPI()
database = os.environ["DATABASE_URL"]
with psycopg.connect(database) as bank:
    bank.execute(onceward.SCHEMA)
    bank.execute("CREATE TABLE IF NOT EXISTS accounts (id INT PRIMARY KEY, balance BIGINT)")
    bank.execute("INSERT INTO accounts VALUES (1, 1000) ON CONFLICT DO NOTHING")


@dataclass
class Receipt:
    """The response to a payment and to its retries."""

    payment: str
    balance: int


@client.once("charge", key=lambda payment: payment, repeatable=True, retry_window=0)
def charge(payment: str) -> Receipt:
    """Takes a payment from the account. An effect row in the same transaction makes even a late retry safe."""
    with psycopg.connect(database) as bank:

        def subtract() -> Receipt:
            row = bank.execute("UPDATE accounts SET balance = balance - 100 WHERE id = 1 RETURNING balance").fetchone()
            if row is None:
                raise onceward.Fatal("there is no such account")
            return Receipt(payment, row[0])

        return onceward.attempt().in_tx(bank, subtract)


@app.post("/payments/{payment}")
def pay(payment: str) -> Receipt:
    """Responds with 402 to every request for a declined charge, and with 503 if the outcome is not known yet."""
    try:
        return charge(payment)
    except onceward.Fatal as error:
        raise HTTPException(402, DECLINED) from error
    except onceward.NotRun as error:
        if error.outcome is onceward.Outcome.FAILED:  # An earlier request raised Fatal.
            raise HTTPException(402, DECLINED) from error
        again = {"Retry-After": str(math.ceil(error.retry_after))} if error.retry_after else None
        raise HTTPException(503, str(error), again) from error
