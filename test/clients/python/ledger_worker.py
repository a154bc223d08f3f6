"""The Python worker of the system campaign: POST /payments/KEY inserts one row into the ledger."""

import os
import socket
from dataclasses import dataclass

import psycopg
import uvicorn
from fastapi import FastAPI, HTTPException

import onceward

client = onceward.Client(repeatable=True)
app = FastAPI()


@dataclass
class Receipt:
    """Names the payment's row."""

    row: int


@client.once("charge", key=lambda key: key)
def charge(key: str) -> Receipt:
    """Inserts the payment and its effect row in one transaction."""
    with psycopg.connect(os.environ["DATABASE_URL"]) as bank:

        def insert() -> Receipt:
            return Receipt(bank.execute("INSERT INTO ledger (key) VALUES (%s) RETURNING id", [key]).fetchall()[0][0])

        return onceward.attempt().in_tx(bank, insert)


@app.post("/payments/{key}")
def pay(key: str) -> Receipt:
    """Returns 503 for every error, so that the sender retries."""
    try:
        return charge(key)
    except Exception as error:
        raise HTTPException(503, repr(error)) from error


if __name__ == "__main__":
    listener = socket.create_server(("127.0.0.1", 0))
    print("listening", listener.getsockname()[1], flush=True)
    uvicorn.Server(uvicorn.Config(app, log_level="warning")).run([listener])
