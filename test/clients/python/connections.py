"""Connections of each driver, as people open them, and what they are asked."""

import sqlite3
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import Any

import aiomysql
import aiosqlite
import asyncpg
import pg8000.dbapi
import psycopg
import psycopg2
import pymysql
from sqlalchemy import NullPool, create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

Open = Callable[[dict[str, str]], Any]


def _postgres(places: dict[str, str]) -> str:
    return f"host={places['postgres']} user=test dbname=postgres"


def _mysql(places: dict[str, str]) -> dict[str, Any]:
    return {"unix_socket": places["mariadb"], "user": "root"}


@contextmanager
def _sqlalchemy_connection(places: dict[str, str]) -> Iterator[Any]:
    url = f"postgresql+psycopg://test@/postgres?host={places['postgres']}&client_encoding=utf8"
    with create_engine(url, poolclass=NullPool).connect() as connection:
        yield connection


@contextmanager
def _sqlalchemy_session(places: dict[str, str]) -> Iterator[Any]:
    url = f"mysql+pymysql://root@/postgres?unix_socket={places['mariadb']}"
    with Session(create_engine(url, poolclass=NullPool)) as session:
        yield session


def _pg8000(places: dict[str, str], autocommit: bool = False) -> Any:
    connection = pg8000.dbapi.connect("test", unix_sock=f"{places['postgres']}/.s.PGSQL.5432", database="postgres")
    connection.autocommit = autocommit
    return connection


BLOCKING: dict[str, Open] = {
    "sqlite3": lambda places: sqlite3.connect(places["sqlite"]),
    "sqlite3 that commits each statement": lambda places: sqlite3.connect(places["sqlite"], isolation_level=None),
    "psycopg": lambda places: psycopg.connect(_postgres(places)),
    "psycopg that commits each statement": lambda places: psycopg.connect(_postgres(places), autocommit=True),
    "psycopg2": lambda places: psycopg2.connect(_postgres(places)),
    "pg8000": _pg8000,
    "pg8000 that commits each statement": lambda places: _pg8000(places, autocommit=True),
    "PyMySQL": lambda places: pymysql.connect(**_mysql(places), database="postgres"),
    "PyMySQL that commits each statement": lambda places: pymysql.connect(
        **_mysql(places), database="postgres", autocommit=True
    ),
    "a connection of SQLAlchemy": _sqlalchemy_connection,
    "a session of SQLAlchemy": _sqlalchemy_session,
}


@asynccontextmanager
async def _asyncpg(places: dict[str, str]) -> AsyncIterator[Any]:
    connection = await asyncpg.connect(host=places["postgres"], user="test", database="postgres")
    yield connection
    await connection.close()


@asynccontextmanager
async def _psycopg(places: dict[str, str]) -> AsyncIterator[Any]:
    async with await psycopg.AsyncConnection.connect(_postgres(places)) as connection:
        yield connection


@asynccontextmanager
async def _aiomysql(places: dict[str, str]) -> AsyncIterator[Any]:
    connection = await aiomysql.connect(**_mysql(places), db="postgres")
    yield connection
    connection.close()


@asynccontextmanager
async def _async_session(places: dict[str, str]) -> AsyncIterator[Any]:
    url = f"postgresql+asyncpg://test@/postgres?host={places['postgres']}"
    engine = create_async_engine(url)
    async with AsyncSession(engine) as session:
        yield session
    await engine.dispose()


ASYNC: dict[str, Open] = {
    "asyncpg": _asyncpg,
    "psycopg": _psycopg,
    "aiomysql": _aiomysql,
    "aiosqlite": lambda places: aiosqlite.connect(places["sqlite"]),
    "a session of SQLAlchemy": _async_session,
}


def ask(connection: Any, sql: str) -> Any:
    """The first column of the first row, where there is one."""
    if type(connection).__module__.startswith("sqlalchemy"):
        answer = connection.execute(text(sql))
        return answer.scalar() if answer.returns_rows else None
    cursor = connection.cursor()
    cursor.execute(sql)
    row = cursor.fetchone() if cursor.description else None
    cursor.close()
    return row[0] if row else None


async def ask_async(connection: Any, sql: str) -> Any:
    """The same of a connection of asyncio."""
    if hasattr(connection, "fetchval"):
        return await connection.fetchval(sql)
    if isinstance(connection, AsyncSession):
        answer: Any = await connection.execute(text(sql))
        return answer.scalar() if answer.returns_rows else None
    if isinstance(connection, aiomysql.Connection):
        async with connection.cursor() as cursor:
            await cursor.execute(sql)
            row = await cursor.fetchone()
    else:
        cursor = await connection.execute(sql)
        row = await cursor.fetchone() if cursor.description else None
    return row[0] if row else None
