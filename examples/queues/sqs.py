"""Inserts each order from an SQS queue, standard or FIFO, into PostgreSQL once, even if this process is killed."""

import json
import os
import threading
from functools import partial
from typing import Any

import boto3
import psycopg

import onceward

QUEUE, DEAD_LETTERS = os.environ["QUEUE_URL"], os.environ["DEAD_LETTERS"]
NAME = QUEUE.rpartition("/")[2]
sqs, client = boto3.client("sqs"), onceward.Client(repeatable=True, max_attempts=10, tombstone=30 * 86_400)
VISIBILITY = sqs.get_queue_attributes(QueueUrl=QUEUE, AttributeNames=["All"])["Attributes"]["VisibilityTimeout"]
ALL = {"MessageAttributeNames": ["All"], "MessageSystemAttributeNames": ["All"]}


def apply(body: str) -> None:
    try:
        order = json.loads(body)["id"]
    except (ValueError, LookupError, TypeError) as error:
        raise onceward.Fatal("the body is not an order") from error
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as database:
        insert = "INSERT INTO orders (id) VALUES (%s)"
        onceward.attempt().in_tx(database, lambda: database.execute(insert, [order]).rowcount)


def attribute(message: dict[str, Any], name: str) -> Any:
    return message.get("MessageAttributes", {}).get(name, {}).get("StringValue")


def keep_invisible(receipt: str, done: threading.Event) -> None:
    while not done.wait(int(VISIBILITY) / 3):
        sqs.change_message_visibility(QueueUrl=QUEUE, ReceiptHandle=receipt, VisibilityTimeout=int(VISIBILITY))


def dead_letter(message: dict[str, Any], key: str, reason: str) -> None:
    added = {"idempotency-key": key, "onceward-reason": reason[:1000].encode("unicode_escape").decode()}
    attributes = message.get("MessageAttributes", {})
    attributes |= {name: {"DataType": "String", "StringValue": value} for name, value in added.items()}
    fifo = {
        "MessageGroupId": message["Attributes"].get("MessageGroupId"),
        "MessageDeduplicationId": message["MessageId"],
    }
    copy = {"MessageBody": message["Body"], "MessageAttributes": attributes}
    sqs.send_message(QueueUrl=DEAD_LETTERS, **copy, **(fifo if QUEUE.endswith(".fifo") else {}))


while True:  # One message at a time, which keeps a FIFO group in order. For throughput, run more processes.
    for message in sqs.receive_message(QueueUrl=QUEUE, WaitTimeSeconds=20, **ALL).get("Messages", []):
        key = attribute(message, "idempotency-key") or message["MessageId"]
        trace = partial(attribute, message, "traceparent")
        body, receipt, done = message["Body"], message["ReceiptHandle"], threading.Event()
        threading.Thread(target=keep_invisible, args=(receipt, done), daemon=True).start()
        verdict = client.handle(NAME, key, apply, body, fingerprint=body, retry_for=1200, traceparent=trace)
        done.set()
        if verdict.outcome == "REFUSED" and len(key.encode()) <= 512:
            raise SystemExit(verdict.error)  # An option is wrong; the message is not.
        if verdict.action == "dead" or verdict.outcome == "FAILED":
            dead_letter(message, key, f"{verdict.outcome}: {verdict.error}")
        if verdict.action != "later":  # Otherwise it becomes visible again.
            sqs.delete_message(QueueUrl=QUEUE, ReceiptHandle=receipt)
