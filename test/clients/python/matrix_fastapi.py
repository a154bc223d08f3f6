"""The FastAPI and SQLAlchemy application of the fault matrix, under uvicorn."""

import asyncio
from typing import Annotated

import uvicorn
from fastapi import APIRouter, Depends, FastAPI, Header
from fastapi.concurrency import run_in_threadpool
from matrix_steps import charge_provider, find_charge, listen, step
from pydantic import BaseModel
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

import onceward.fastapi

engine = create_async_engine("postgresql+asyncpg://", pool_size=24)


class Base(DeclarativeBase):
    pass


class Payment(Base):
    __tablename__ = "payments"
    id: Mapped[int] = mapped_column(primary_key=True)
    ref: Mapped[str]
    cents: Mapped[int]


class Order(BaseModel):
    ref: str
    cents: int


class Receipt(BaseModel):
    id: int


async def database():
    async with AsyncSession(engine) as session:
        yield session
        await session.commit()


async def current_user_id(x_user: Annotated[str, Header()]) -> str:
    return x_user


Db = Annotated[AsyncSession, Depends(database, scope="function")]
client = onceward.AsyncClient()
app = FastAPI()
router = APIRouter(route_class=onceward.fastapi.route(client, scope=current_user_id, required=True, repeatable=True))


async def write(session: AsyncSession, order: Order) -> Receipt:
    await run_in_threadpool(step, "before-write", order.ref)
    session.add(payment := Payment(**order.model_dump()))
    await session.flush()
    await run_in_threadpool(step, "after-write", order.ref)
    return Receipt(id=payment.id)


async def after_once(order: Order, receipt: Receipt) -> Receipt:
    await run_in_threadpool(step, "after-once", order.ref)
    return receipt


@router.post("/payments")
async def payments(order: Order, session: Db) -> Receipt:
    return await after_once(order, await onceward.attempt().in_tx(session, write, session, order))


@client.once("nested", key=lambda session, order: order.ref, repeatable=True)
async def charge(session: AsyncSession, order: Order) -> Receipt:
    return await onceward.attempt().once_in(session, write, session, order)


@app.post("/nested")
async def nested(order: Order, session: Db) -> Receipt:
    return await after_once(order, await charge(session, order))


@app.post("/provider")
async def provider(order: Order) -> Receipt:
    ref = order.ref
    id_ = await client.once(
        "provider",
        ref,
        lambda: run_in_threadpool(charge_provider, ref),
        ask=lambda: run_in_threadpool(find_charge, ref),
    )
    return Receipt(id=id_)


@app.post("/control")
async def control(order: Order, session: Db) -> Receipt:
    async with session.begin():
        receipt = await write(session, order)
    return await after_once(order, receipt)


async def main() -> None:
    async with engine.begin() as connection:
        await connection.execute(text(onceward.SCHEMA))
    app.include_router(router)
    await uvicorn.Server(uvicorn.Config(app, log_level="warning", timeout_keep_alive=300)).serve([listen()])


asyncio.run(main())
