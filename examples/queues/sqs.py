"""Inserts each order from an SQS queue, standard or FIFO, into PostgreSQL once, even if this process is killed."""

import base64
import contextlib
import json
import os
import sys
import threading
import time
from typing import Any

import boto3
import psycopg

import onceward

QUEUE, DEAD_LETTERS = os.environ["QUEUE_URL"], os.environ["DEAD_LETTERS"]
NAME = QUEUE.rpartition("/")[2]
sqs, client = boto3.client("sqs"), onceward.Client(max_attempts=10, tombstone=30 * 86_400)
SETTINGS = sqs.get_queue_attributes(QueueUrl=QUEUE, AttributeNames=["All"])["Attributes"]
VISIBILITY = max(int(SETTINGS["VisibilityTimeout"]), 2)
ALL = {"MessageAttributeNames": ["All"], "MessageSystemAttributeNames": ["All"], "VisibilityTimeout": VISIBILITY}
running, held = threading.Semaphore(16), threading.Semaphore(200)  # A message that waits for a retry is only held.


def apply(body: str) -> None:
    try:
        order = json.loads(body)["id"]
    except (ValueError, LookupError, TypeError) as error:
        raise onceward.Fatal("the body is not an order") from error
    with running, psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as database:
        insert = "INSERT INTO orders (id) VALUES (%s)"
        onceward.attempt().in_tx(database, lambda: database.execute(insert, [order]).rowcount)


def text_of(value: str | bytes) -> str:
    if isinstance(value, str):
        return value
    try:
        return value.decode()
    except UnicodeDecodeError:
        return value.hex()


def unwrapped(message: dict[str, Any]) -> tuple[str, dict[str, str]]:
    """The body, and the attributes by lower-case name. Both come from inside an SNS envelope, if there is one."""
    body, found = message["Body"], {}
    with contextlib.suppress(ValueError, LookupError, TypeError, AttributeError, RecursionError):
        if (sns := json.loads(body))["Type"] == "Notification" and sns["TopicArn"]:
            inner = {"idempotency-key": sns["MessageId"].encode()}
            for name, each in sorted(sns.get("MessageAttributes", {}).items()):  # The lower-case name comes last.
                is_binary = each["Type"] == "Binary"
                inner[name.lower()] = base64.b64decode(each["Value"]) if is_binary else each["Value"].encode()
            body, found = sns["Message"].encode().decode(), inner
    for name, each in sorted(message.get("MessageAttributes", {}).items()):
        found[name.lower()] = each.get("StringValue") or each["BinaryValue"]
    return body, {name: text_of(value) for name, value in found.items()}


def key_of(message: dict[str, Any], attributes: dict[str, str]) -> str:
    key = attributes.get("idempotency-key") or message["MessageId"]
    # The recipe of release 0.1.0 read only this attribute. A new consumer can return `key`.
    old = message.get("MessageAttributes", {}).get("idempotency-key", {}).get("StringValue") or message["MessageId"]
    while old != key:
        try:
            return str(old if client.exists(NAME, old) else key)
        except onceward.NotRun as error:
            print(error, file=sys.stderr)
            time.sleep(1)
    return str(key)


def dead_letter(message: dict[str, Any], key: str, reason: str) -> None:
    print(f"the message {key!r} cannot be processed: {reason}", file=sys.stderr)
    attributes, start = message.get("MessageAttributes", {}), f'{{"queue":"{NAME}",'
    first = attributes.get("onceward-origin", {}).get("StringValue", "")
    added = {  # In order of priority, because SQS allows 10 attributes and limits the size.
        "idempotency-key": key,
        "onceward-reason": reason[:1000].encode("unicode_escape").decode(),
        "onceward-origin": first if first.startswith(start) else f'{start}"messageId":"{message["MessageId"]}"}}',
        "onceward-key": key,
        "onceward-operation": NAME,
    }
    kept = {name: value for name, value in attributes.items() if name.lower() not in added}
    more = [(name, {"DataType": "String", "StringValue": text}) for name, text in added.items()][: 10 - len(kept)]
    copy = {"QueueUrl": DEAD_LETTERS, "MessageBody": message["Body"]}
    if DEAD_LETTERS.endswith(".fifo"):
        group = message["Attributes"].get("MessageGroupId", message["MessageId"])
        copy |= {"MessageGroupId": group, "MessageDeduplicationId": message["MessageId"]}
    while True:
        try:
            sqs.send_message(**copy, MessageAttributes=kept | dict(more))
            return
        except sqs.exceptions.ClientError as error:
            if not more or "must be shorter" not in str(error):
                raise
            more.pop()


def process(message: dict[str, Any]) -> None:
    body, attributes = unwrapped(message)
    key, trace = key_of(message, attributes), lambda: attributes.get("traceparent")

    def handle(text: str) -> onceward.Verdict:
        """`apply` is repeatable at any time, because it only writes in `in_tx`."""
        return client.handle(
            NAME, key, apply, body, fingerprint=text, repeatable=True, retry_window=0, retry_for=1200, traceparent=trace
        )

    verdict = handle(body)
    if verdict.outcome == "MISMATCH" and body != message["Body"]:  # Release 0.1.0 used the whole envelope.
        verdict = handle(message["Body"])
    if verdict.outcome == "REFUSED" and len(key.encode()) <= 512:
        print(verdict.error, file=sys.stderr)  # An option is wrong; the message is not.
        os._exit(1)
    if verdict.action == "dead" or verdict.outcome == "FAILED":
        code = "BAD_MESSAGE" if verdict.outcome == "REFUSED" else verdict.outcome
        dead_letter(message, key, f"{code}: {verdict.error}")
    if verdict.action != "later":  # Otherwise it becomes visible again.
        sqs.delete_message(QueueUrl=QUEUE, ReceiptHandle=message["ReceiptHandle"])


def hold(message: dict[str, Any]) -> None:
    """Keeps the message invisible while another thread processes it."""
    worker, receipt = threading.Thread(target=process, args=(message,), daemon=True), message["ReceiptHandle"]
    worker.start()
    worker.join(VISIBILITY / 3)
    while worker.is_alive():
        with contextlib.suppress(Exception):  # Another consumer may then receive it, and waits for this attempt.
            sqs.change_message_visibility(QueueUrl=QUEUE, ReceiptHandle=receipt, VisibilityTimeout=VISIBILITY)
        worker.join(VISIBILITY / 3)
    held.release()


if DEAD_LETTERS.rstrip("/").split("/")[-2:] == QUEUE.split("/")[-2:]:
    raise SystemExit("DEAD_LETTERS must be another queue than QUEUE_URL, or dead letters would loop")
while True:  # One message per call: SQS then delivers no other message of its FIFO group until it is deleted.
    with running, held:
        pass  # Waits for room.
    for received in sqs.receive_message(QueueUrl=QUEUE, WaitTimeSeconds=20, **ALL).get("Messages", []):
        held.acquire()
        threading.Thread(target=hold, args=(received,), daemon=True).start()
