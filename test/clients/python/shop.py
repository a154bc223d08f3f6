"""Handlers with mistakes that no client can recognise, and their corrected versions, for `onceward drill`."""

import os
from typing import Annotated

import httpx
import psycopg
import uvicorn
from fastapi import APIRouter, Body, FastAPI, HTTPException, Response

import onceward
import onceward.fastapi

Order = Annotated[str, Body(embed=True)]
client = onceward.AsyncClient(wait=0)
http = httpx.AsyncClient(trust_env=False, timeout=60)
holding = APIRouter(route_class=onceward.fastapi.route(client, scope=lambda: "customer", retry_on=[429]))
repeatable = APIRouter(route_class=onceward.fastapi.route(client, scope=lambda: "customer", repeatable=True))


async def call(path: str, order: str, key: str = "") -> int:
    url = f"http://127.0.0.1:{os.environ['DRILL_PORT_PROVIDER']}{path}"
    return (await http.post(url, content=order, headers={"Idempotency-Key": key} if key else {})).status_code


async def connect() -> psycopg.AsyncConnection:
    port = os.environ["DRILL_PORT_DB"]
    return await psycopg.AsyncConnection.connect(port=port, sslmode="disable", gssencmode="disable")


async def check_funds(db: psycopg.AsyncConnection, order: str) -> None:
    """The account has enough for one payment."""
    if (await db.execute("SELECT FROM drill_payments WHERE order_id = %s", (order,))).rowcount:
        raise HTTPException(400, "insufficient funds")


async def debit(db: psycopg.AsyncConnection, order: str) -> None:
    await db.execute("INSERT INTO drill_payments VALUES (%s, 100)", (order,))


@holding.post("/copies-status")
async def copies_status(order: Order) -> Response:
    status = await call("/charges", order)
    return Response(status_code=await call("/receipts", order) if status == httpx.codes.OK else status)


@holding.post("/ignores-status")
async def ignores_status(order: Order) -> None:
    await call("/charges", order)


@repeatable.post("/corrected")
async def corrected(order: Order) -> None:
    for path in ("/charges", "/receipts"):
        if await call(path, order, onceward.attempt().downstream_key_of(path)) != httpx.codes.OK:
            raise HTTPException(502)


@repeatable.post("/db/checks-first")
async def checks_first(order: Order) -> None:
    async with await connect() as db:
        await check_funds(db, order)
        await db.rollback()
        await onceward.attempt().in_tx(db, lambda: debit(db, order))


@repeatable.post("/db/corrected")
async def checks_inside(order: Order) -> None:
    async with await connect() as db:

        async def write() -> None:
            await check_funds(db, order)
            await debit(db, order)

        await onceward.attempt().in_tx(db, write)


app = FastAPI()
app.include_router(holding)
app.include_router(repeatable)
uvicorn.run(app, host="127.0.0.1", port=int(os.environ["PORT"]), log_level="critical")
