"""Kills workers at every step of a charge, and checks the balance: `drill.py KILLS`, which is how often at each step.

Each worker is a process of its own, forked from this one before it has called anybody.
"""

import multiprocessing
import os
import random
import signal
import sys
import time
from uuid import uuid4

import psycopg

import onceward

STEPS = ("begun", "in the transaction", "row written", "charged", "committed", "completed", "at any moment")
"""Where a worker is killed, in the order in which it passes them."""
PRICE = 100
BEFORE = 1_000_000_000
ANY_MOMENT = 0.2
"""The latest moment of a kill at any moment, in seconds."""

PLACE = f"host={os.environ['TEST_POSTGRES']} user=test dbname=postgres"
client = onceward.Client(repeatable=True, lease_time=0.3, wait=30)


def work(order: str, killed_at: str, log: int) -> None:
    """Charges one order, and dies at a step."""

    def at(step: str) -> None:
        os.write(log, f"{step}\n".encode())
        if step == killed_at:
            os.kill(os.getpid(), signal.SIGKILL)

    def charge() -> int:
        at("begun")
        with psycopg.connect(PLACE) as tx:
            at("in the transaction")
            if onceward.attempt().first_time(tx):
                at("row written")
                tx.execute("UPDATE drill SET balance = balance - %s", [PRICE])
                at("charged")
        at("committed")
        return PRICE

    assert client.once("drill", order, charge) == PRICE
    at("completed")


def run_worker(order: str, killed_at: str, delay: float = 0) -> tuple[int, str]:
    """Starts a worker, and returns how it ended, 0 = well, below 0 = by that signal, and the last step it passed."""
    reader, log = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            work(order, killed_at, log)
        except BaseException as error:
            print(f"{order}: {error!r}", flush=True)
            os._exit(1)
        os._exit(0)
    os.close(log)
    if killed_at == "at any moment":
        time.sleep(delay)
        os.kill(child, signal.SIGKILL)
    ended = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    with os.fdopen(reader) as steps:
        return ended, (["asking", *steps.read().split("\n")[:-1]])[-1]


def drill(kill: tuple[str, float]) -> str:
    """Kills a worker at a step, and lets another one end its work. Returns the step at which it was killed."""
    step, delay = kill
    order = f"{uuid4()} {step}"
    first, passed = run_worker(order, step, delay)
    assert first == -signal.SIGKILL or step == "at any moment", (
        f"{order}: the worker was not killed, but ended: {first}"
    )
    second, _ = run_worker(order, "")
    assert second == 0, f"{order}: the next worker ended: {second}"
    return f"{order}: killed at {passed!r}" if first else f"{order}: ended before it could be killed"


def main(kills: int) -> None:
    """Prints the step of each kill, and fails where the balance is not exact."""
    with psycopg.connect(PLACE) as database:
        database.execute("CREATE TABLE drill (balance BIGINT NOT NULL)")
        database.execute("INSERT INTO drill VALUES (%s)", [BEFORE])
        database.execute(onceward.SCHEMA)
    seeded = random.Random(int(os.environ.get("SEED", "1")))
    plan = [(step, seeded.random() * ANY_MOMENT) for step in STEPS * kills]
    with multiprocessing.get_context("fork").Pool(8) as pool:
        for line in pool.imap_unordered(drill, plan):
            print(line, flush=True)
    with psycopg.connect(PLACE) as database:
        row = database.execute("SELECT balance FROM drill").fetchone()
        database.execute("DROP TABLE drill")
    charged = BEFORE - (row[0] if row else 0)
    print(f"{charged // PRICE} charges for {kills * len(STEPS)} orders")
    assert charged == kills * len(STEPS) * PRICE


if __name__ == "__main__":
    main(int(sys.argv[1]))
