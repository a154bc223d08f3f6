"""The sidecar's address, and the credentials that calls currently use."""

from __future__ import annotations

import contextlib
import ipaddress
import os
import re
from dataclasses import dataclass
from time import monotonic

from .credentials import Tls, TlsFiles, parse_token, read_token
from .status import CallError

Path = str | os.PathLike[str]

DEFAULT_ADDRESS = "127.0.0.1:7600"
_REREAD_AFTER = 1.0
"""How long calls use credentials before they read their files again, in seconds."""
_URL = re.compile(r"(https?)://([\w.-]+|\[[\da-f:.]+\])(:\d+)?/*", re.IGNORECASE)


@dataclass(frozen=True, repr=False)
class Credentials:
    """What a call is sent with."""

    token: str
    tls: Tls | None


class Endpoint:
    """Checks a client's connection options, which default to their environment variables. Raises ValueError."""

    def __init__(
        self,
        address: str | None,
        *,
        token: str | None,
        token_file: Path | None,
        tls: tuple[Path | None, Path | None, Path | None],
        plaintext: bool | None,
    ) -> None:
        self.address = _setting(address, "ADDRESS") or DEFAULT_ADDRESS
        self.target, is_secure = _target_of(self.address)
        if not token and not token_file:
            token, token_file = _setting(None, "TOKEN"), _setting(None, "TOKEN_FILE")
        if token and token_file:
            raise ValueError("both a token and a token file are set (ONCEWARD_TOKEN, ONCEWARD_TOKEN_FILE): remove one")
        files = TlsFiles(*map(_setting, tls, ("CALLER_CA", "CALLER_CERTIFICATE", "CALLER_PRIVATE_KEY"), strict=True))
        if not self.address.startswith("unix:"):
            _check_tcp(self.address, is_secure, files, bool(token or token_file) and not _allows_plaintext(plaintext))
        self._token_file = os.fspath(token_file or "")
        self._tls_files = files if is_secure else None
        self._current = Credentials(
            parse_token(token, "the token") if token else read_token(self._token_file) if token_file else "",
            files.read() if is_secure else None,
        )
        self._has_files = bool(token_file) or (is_secure and any(files))
        self._read_at = monotonic()

    def credentials(self) -> Credentials:
        """The credentials for the next call. It is the same object until they change."""
        if self._has_files and monotonic() - self._read_at >= _REREAD_AFTER:
            self._reread()
        return self._current

    def _reread(self) -> None:
        """Keeps the last good content of a file that is unreadable, empty or malformed.

        There is no lock, which a fork could leave held. If two threads race, the next read corrects the result.
        """
        self._read_at = monotonic()
        token, tls = self._current.token, self._current.tls
        with contextlib.suppress(ValueError):
            token = read_token(self._token_file) if self._token_file else token
        with contextlib.suppress(ValueError):
            tls = self._tls_files.read(tls) if self._tls_files else None
        if (fresh := Credentials(token, tls)) != self._current:
            self._current = fresh

    def should_resend(self, sent: Credentials, error: CallError) -> bool:
        """Whether a call was rejected as unauthenticated, and the credentials have changed since it was sent."""
        if not error.is_unauthenticated:
            return False
        self._reread()
        return self._current != sent


def _setting(given: Path | None, name: str) -> str:
    return os.fspath(given or os.environ.get(f"ONCEWARD_{name}", ""))


def _target_of(address: str) -> tuple[str, bool]:
    """The gRPC target, and whether it uses TLS."""
    if url := _URL.fullmatch(address):
        target = url[2] + (url[3] or ":443")
        if url[1].lower() == "https":
            return target, True
        target = url[2] + (url[3] or ":7600")
        raise ValueError(f"the sidecar uses gRPC, not HTTP: use {target!r} instead of {address!r}, or https:// for TLS")
    if address.startswith("unix:") or ("://" not in address and address.rpartition(":")[2].isdecimal()):
        return address, False
    shown = re.sub("//.*@", "//…@", address)
    raise ValueError(f"the sidecar address {shown!r} must be host:port or unix:/path, or https://host:port for TLS")


def _allows_plaintext(given: bool | None) -> bool:
    if given is not None:
        return given is True
    text = _setting(None, "CALLER_PLAINTEXT") or "false"
    if text not in ("true", "false"):
        raise ValueError(f"ONCEWARD_CALLER_PLAINTEXT must be true or false, but is {text!r}")
    return text == "true"


def _check_tcp(address: str, is_secure: bool, files: TlsFiles, must_protect_token: bool) -> None:
    if bool(files.certificate) != bool(files.private_key):
        raise ValueError("a client certificate needs both ONCEWARD_CALLER_CERTIFICATE and ONCEWARD_CALLER_PRIVATE_KEY")
    if not is_secure and any(files):
        raise ValueError(f"a CA or client certificate is set, but {address} does not use TLS: use https://host:port")
    if not is_secure and must_protect_token and not _is_loopback(address.rpartition(":")[0].strip("[]")):
        raise ValueError(
            f"the token would be sent to {address} unencrypted: use https://host:port, "
            "or set ONCEWARD_CALLER_PLAINTEXT=true if a service mesh encrypts the connection"
        )


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host.lower() == "localhost"
