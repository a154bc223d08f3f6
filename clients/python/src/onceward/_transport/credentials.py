"""Reads and checks a caller's token and TLS files. No error or repr contains a secret."""

from __future__ import annotations

import os
import re
import ssl
from dataclasses import dataclass
from typing import NamedTuple

_FILE_MAX = 4 << 20
"""Far above any CA bundle. It bounds the read of a wrong path, such as a device."""
_TOKEN_MAX = 4096
"""Keeps the header within the 8 KiB that servers and proxies commonly allow."""
_TOKEN = re.compile(f"[!-~]{{1,{_TOKEN_MAX}}}")


@dataclass(frozen=True, repr=False)
class Tls:
    """The contents of the TLS files. An empty one is not configured."""

    ca: bytes
    certificate: bytes
    private_key: bytes


class TlsFiles(NamedTuple):
    """The paths of the TLS files. An empty one is not configured."""

    ca: str
    certificate: str
    private_key: str

    def read(self, known: Tls | None = None) -> Tls:
        """Returns `known` itself if nothing has changed. Raises ValueError."""
        tls = Tls(
            _read(self.ca, "ONCEWARD_CALLER_CA"),
            _read(self.certificate, "ONCEWARD_CALLER_CERTIFICATE"),
            _read(self.private_key, "ONCEWARD_CALLER_PRIVATE_KEY"),
        )
        if known is not None and tls == known:
            return known
        self._check(tls)
        return tls

    def _check(self, tls: Tls) -> None:
        """gRPC reports a bad file only as a failed connection."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        try:
            if self.ca:
                context.load_verify_locations(cadata=tls.ca.decode("ascii", "ignore"))
        except (OSError, ValueError) as error:
            raise ValueError(f"ONCEWARD_CALLER_CA {self.ca} contains no valid PEM certificate: {error}") from None
        try:
            if self.certificate:
                context.load_cert_chain(self.certificate, self.private_key, password="")
        except OSError as error:
            raise ValueError(
                f"the client certificate {self.certificate} needs its matching, unencrypted PEM key in "
                f"{self.private_key}: {error}"
            ) from None


def system_cas() -> bytes | None:
    """The system's CA bundle, which gRPC would ignore. None selects the bundle of grpcio."""
    return _read(ssl.get_default_verify_paths().cafile or "", "the system's CA bundle") or None


def read_token(path: str) -> str:
    """The token in a file. Raises ValueError."""
    return parse_token(_read(path, "ONCEWARD_TOKEN_FILE").decode(errors="replace"), f"the token in {path}")


def parse_token(text: str, name: str) -> str:
    """The token without surrounding whitespace. Raises ValueError."""
    token = text.removeprefix("\ufeff").strip()
    if not token:
        raise ValueError(f"{name} is empty: `onceward token NAME` creates one")
    if not _TOKEN.fullmatch(token):
        raise ValueError(f"{name} must be one line of printable ASCII without spaces, at most {_TOKEN_MAX} bytes")
    return token


def _read(path: str, variable: str) -> bytes:
    """A text file without its byte order mark."""
    if not path:
        return b""
    if (path.startswith("ow_") or "-----BEGIN" in path) and not os.path.exists(path):
        raise ValueError(f"{variable} must be the path of a file, not its content")
    try:
        with open(path, "rb") as file:
            content = file.read(_FILE_MAX)
    except OSError as error:
        raise ValueError(f"cannot read {variable} {path}: {error.strerror}") from None
    if b"\0" in content:
        raise ValueError(f"cannot read {variable} {path}: it is UTF-16 or binary: save it as UTF-8 text")
    return content.removeprefix(b"\xef\xbb\xbf")
