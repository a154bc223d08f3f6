"""Runs a command on a Linux (x86-64) that has no IPv6: asked for a socket of that kind, the system says so, as a kernel does
that was started with `ipv6.disable=1`."""
import ctypes, os, struct, sys

SOCKET, AF_INET6, EAFNOSUPPORT = 41, 10, 97
LOAD, IS, RETURN = 0x20, 0x15, 0x06  # of a classic BPF program
ALLOW, ERROR = 0x7FFF0000, 0x00050000
NR, FIRST_ARGUMENT = 0, 16  # where a filter finds them
program = b"".join(
    struct.pack("HBBI", *one)
    for one in [
        (LOAD, 0, 0, NR),
        (IS, 0, 3, SOCKET),
        (LOAD, 0, 0, FIRST_ARGUMENT),
        (IS, 0, 1, AF_INET6),
        (RETURN, 0, 0, ERROR | EAFNOSUPPORT),
        (RETURN, 0, 0, ALLOW),
    ]
)
text = ctypes.create_string_buffer(program)
filter = ctypes.create_string_buffer(struct.pack("HP", len(program) // 8, ctypes.addressof(text)))
prctl = ctypes.CDLL(None, use_errno=True).prctl
PR_SET_NO_NEW_PRIVS, PR_SET_SECCOMP, FILTER = 38, 22, 2
if prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 or prctl(PR_SET_SECCOMP, FILTER, filter, 0, 0) != 0:
    sys.exit(os.strerror(ctypes.get_errno()))
os.execvp(sys.argv[1], sys.argv[1:])
