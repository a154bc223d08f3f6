"""The Python caller of test/network/callers.ts, which describes its input and output."""

import functools
import os
import sys
import threading
import time

import onceward


def report(line):
    os.write(1, f"{line}\n".encode())


def effect(key):
    report(f"ran {key}")
    time.sleep(1.5)
    return key


def charge(client, key):
    try:
        client.once("charge", key, effect, key)
    except Exception as error:
        report(f"failed {key} {error!r}")
    else:
        report(f"ok {key}")


client_for = functools.cache(onceward.Client)
for line in sys.stdin:
    address, key = line.split()
    threading.Thread(target=charge, args=(client_for(address), key), daemon=True).start()
