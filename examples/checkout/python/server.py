"""A checkout that finishes even if this process is killed and the customer never retries."""

import logging
import os
import time
from collections.abc import AsyncIterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager
from typing import Annotated

import uvicorn
from fastapi import FastAPI, Header, HTTPException
from fastapi.responses import JSONResponse

import effects
import orders

HTTP_STATUS = {"paid": 201, "pending": 202, "declined": 402, "sold_out": 409}
WORKERS = 4  # a crash can hold one mail per worker
SHUTDOWN_SECONDS = 20

log = logging.getLogger("checkout")


def advance(order: orders.Order) -> None:
    """Takes the order's next step. The row changes only after `once` has returned, so any failure leaves it due."""
    try:
        if order.status == "pending":
            payment = effects.charge(order)
            if payment == effects.DECLINED:
                orders.decline(order)
            else:
                orders.confirm(order, payment)
        elif order.status == "paid":
            effects.send_receipt(order)
            orders.finish(order)
    except Exception as error:
        log.warning("order %s is left for the sweep: %s", order.id, error)


def sweep() -> None:
    """Every replica sweeps. A worker finishes its step before it stops, because an interrupted mail would be held."""
    while not server.should_exit:
        try:
            if order := orders.take_due():
                advance(order)
                continue
        except Exception as error:
            log.warning("the sweep failed: %s", error)
        time.sleep(1)


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    with orders.pool, effects.client, effects.mailer, ThreadPoolExecutor(WORKERS) as workers:
        for _worker in range(WORKERS):
            workers.submit(sweep)
        try:
            yield
        finally:
            server.should_exit = True  # a signal has already set it, but a failed start has not


app = FastAPI(lifespan=lifespan)


@app.post("/orders")
def check_out(
    purchase: orders.Purchase,
    customer: Annotated[orders.Text, Header()],  # a real shop takes this from its session
    idempotency_key: Annotated[orders.Text, Header()],
) -> JSONResponse:
    if reserved := orders.reserve(customer, idempotency_key, purchase):
        advance(reserved)

    order = orders.find(customer, idempotency_key)
    if order is None:
        raise HTTPException(422, "no such product, or the total is under 50 cents")
    if (order.sku, order.quantity, order.payment_method) != (purchase.sku, purchase.quantity, purchase.payment_method):
        raise HTTPException(422, "the key belongs to another order")
    return JSONResponse({"id": order.id, "status": order.status}, HTTP_STATUS.get(order.status, 200))


port = int(os.environ.get("PORT", "8080"))
server = uvicorn.Server(uvicorn.Config(app, "127.0.0.1", port, timeout_graceful_shutdown=SHUTDOWN_SECONDS))

if __name__ == "__main__":
    server.run()
