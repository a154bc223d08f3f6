"""Executes a payment once, despite reruns and crashes. Run it in the folder that contains proto/."""
import hashlib, os, secrets, sqlite3, sys, grpc
sys.path.insert(0, "proto")
pb, services = grpc.protos_and_services("onceward/v1/idempotency.proto")
onceward = services.IdempotencyServiceStub(grpc.insecure_channel(os.getenv("ONCEWARD_ADDRESS", "127.0.0.1:7600")))
bank = sqlite3.connect(os.getenv("DATABASE", ":memory:"))
bank.executescript("""CREATE TABLE IF NOT EXISTS accounts (id INT PRIMARY KEY, balance INT);
    INSERT OR IGNORE INTO accounts VALUES (1, 1000);
    CREATE TABLE IF NOT EXISTS onceward_effects (id CHAR(64) NOT NULL PRIMARY KEY, result TEXT,
        created_at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP);""")

address = {"namespace": "default", "operation": "charge", "stream": "", "key": "payment-19"}
parts = [part.encode() for part in address.values()]
effect = hashlib.sha256(b"".join(len(part).to_bytes(4, "big") + part for part in parts)).hexdigest()
# TAKE_OVER is safe only because of the effect row. Without one, use HOLD.
begun = onceward.Begin(pb.BeginRequest(address=address, attempt_id=secrets.token_hex(16), lapse_policy="TAKE_OVER"),
                       timeout=2)
if begun.outcome == pb.BeginResponse.STARTED:
    with bank:  # one transaction: if an earlier attempt charged and then crashed, its row already exists
        if bank.execute("INSERT INTO onceward_effects (id, result) VALUES (?, ?) ON CONFLICT (id) DO NOTHING",
                        [effect, "charged 100 EUR"]).rowcount == 1:
            if bank.execute("UPDATE accounts SET balance = balance - 100 WHERE id = 1").rowcount == 0:
                raise LookupError("the account does not exist")  # rolls the row back
    receipt = bank.execute("SELECT result FROM onceward_effects WHERE id = ?", [effect]).fetchone()[0]
    onceward.Complete(pb.CompleteRequest(address=address, fencing_token=begun.attempt.fencing_token,
                                         kind="SUCCEEDED", result={"body": receipt.encode()}), timeout=2)
print(pb.BeginResponse.Outcome.Name(begun.outcome), begun.record.result.body.decode())
