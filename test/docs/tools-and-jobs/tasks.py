"""The page's Celery task, from RECIPE. As a program, it sends tasks and prints how each ended.

Arguments: the order, the number of tasks, and optionally their options as JSON and how many days ago they were sent.
"""

import json
import os
import sys
from datetime import timedelta
from types import SimpleNamespace
from urllib.request import Request, urlopen

from celery import Celery, signals

import onceward

url = f"redis://127.0.0.1:{int(os.environ['REDIS_PORT'])}"
app = Celery("tasks", broker=url, backend=url)
app.conf.task_default_queue = os.environ["QUEUE"]
client = onceward.Client(namespace="shop")


def pay(order: str, cents: int, key: str) -> str:
    body = json.dumps({"order": order, "cents": cents, "reference": key}).encode()
    with urlopen(Request(f"{os.environ['PROVIDER_URL']}/refunds", body, {"Idempotency-Key": key})) as response:
        return json.load(response)["id"]


@signals.task_prerun.connect
def report_try(**_: object) -> None:
    os.write(1, f"try {os.getpid()}\n".encode())  # Celery redirects sys.stdout.


provider = SimpleNamespace(charge=pay)
exec(os.environ["RECIPE"])


def main(order: str, count: str, options: str = "{}", days_ago: str = "0") -> None:
    sent_at = app.now() - timedelta(days=int(days_ago))
    app.now = lambda: sent_at
    task = globals()["charge"]
    for sent in [task.apply_async([order, 20], **json.loads(options)) for _ in range(int(count))]:
        value = sent.get(propagate=False)
        print("ended", json.dumps({"id": value} if sent.successful() else {"error": repr(value)}))


if __name__ == "__main__":
    main(*sys.argv[1:])
