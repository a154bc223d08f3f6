"""What both applications of the fault matrix share: calls to the harness, and the listening socket."""

import os
import socket

import httpx

import onceward

harness = httpx.Client(
    base_url=os.environ["MATRIX_URL"], timeout=300, trust_env=False, limits=httpx.Limits(max_keepalive_connections=0)
)


def step(name: str, ref: str) -> None:
    harness.post(f"/step/{name}/{ref}").raise_for_status()


def charge_provider(ref: str) -> int:
    return harness.post(f"/provider/{ref}", timeout=1).raise_for_status().json()["id"]


def find_charge(ref: str) -> onceward.Happened | bool:
    response = harness.get(f"/provider/{ref}")
    return response.status_code != 404 and onceward.Happened(response.raise_for_status().json()["id"])


def listen() -> socket.socket:
    listener = socket.create_server(("127.0.0.1", 0))
    print("listening", listener.getsockname()[1], flush=True)
    return listener
