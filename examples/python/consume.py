"""Applies an order's events in sequence, however they arrive. Run it in the folder that contains proto/."""
import os, secrets, sqlite3, sys, grpc
from collections import deque
sys.path.insert(0, "proto")
pb, services = grpc.protos_and_services("onceward/v1/idempotency.proto")
onceward = services.IdempotencyServiceStub(grpc.insecure_channel(os.getenv("ONCEWARD_ADDRESS", "127.0.0.1:7600")))
Outcome = pb.BeginResponse
orders = sqlite3.connect(os.getenv("DATABASE", ":memory:"))
orders.executescript("""CREATE TABLE IF NOT EXISTS orders (id TEXT PRIMARY KEY, status TEXT, place INT);
    INSERT OR IGNORE INTO orders VALUES ('order-21', 'new', 0);""")
queue = deque([(3, "shipped"), (1, "placed"), (1, "placed"), (2, "paid")])  # as the broker delivers them
while queue:
    number, event = queue.popleft()
    address = {"operation": "apply", "stream": "order-21", "key": f"order-21/{number}"}
    begun = onceward.Begin(pb.BeginRequest(address=address, attempt_id=secrets.token_hex(16),
                                           lapse_policy="TAKE_OVER",  # safe because of the condition below
                                           ordering={"sequence": number, "mode": "STRICT_NEXT"}), timeout=2)
    if begun.outcome == Outcome.STARTED:
        print("apply", number, event)
        with orders:  # the condition skips an event that a crashed attempt applied, and a slow attempt's late write
            orders.execute("UPDATE orders SET status = :event, place = :place WHERE id = 'order-21' AND place < :place",
                           {"event": event, "place": number})
        onceward.Complete(pb.CompleteRequest(address=address, fencing_token=begun.attempt.fencing_token,
                                             kind="SUCCEEDED"), timeout=2)
    elif begun.outcome in (Outcome.REPLAY, Outcome.STALE):
        print("drop", number, event)  # a duplicate or stale event: acknowledge it
    else:
        print("requeue", number, event)  # GAP or another wait: send it again, and process the next message
        queue.append((number, event))
