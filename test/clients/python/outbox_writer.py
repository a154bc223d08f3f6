"""Runs a block of docs/reference/outbox-orms.md. See Writer in test/clients/orms/writers.ts."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

orm, code, deposits = sys.argv[1:]
recipe = {"__name__": "__main__"}

if orm == "Django":
    import django
    from django.conf import settings

    database = {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}
    settings.configure(DATABASES={"default": database}, INSTALLED_APPS=["__main__"])
    django.setup()
    exec(code, recipe)
    deposit = recipe["deposit"]
else:
    from sqlalchemy import create_engine
    from sqlalchemy.orm import Session

    engine = create_engine("postgresql+psycopg://")
    exec(code, recipe)

    def deposit(wallet_id, cents, note):
        with Session(engine) as session:
            _already_loaded = session.get(recipe["Wallet"], wallet_id)
            recipe["deposit"](session, wallet_id, cents, note)


def write(line):
    wallet_id, cents, note = line.split("\t")
    try:
        deposit(wallet_id, int(cents), note)
    except Exception as error:
        return str(error).splitlines()[0]


with ThreadPoolExecutor(8) as pool:
    for failure in filter(None, pool.map(write, Path(deposits).read_text("utf-8").split("\n"))):
        print("failed:", failure)
