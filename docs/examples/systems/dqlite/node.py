"""Runs a node of libdqlite, which has no program of its own.

The address of a node in the Raft configuration is its name. Each node resolves the names itself, so that its
connections can lead through the proxies of Capsize.
"""
import argparse
import ctypes
import os
import signal
import socket
from typing import Any

parser = argparse.ArgumentParser()
parser.add_argument("--id", type=int, required=True, help="the node with 1 begins as the only member")
parser.add_argument("--name", required=True)
parser.add_argument("--listen", required=True)
parser.add_argument("--data", required=True)
parser.add_argument("--latency", type=int, required=True, help="in milliseconds; an election takes 15 times as long")
parser.add_argument("--snapshot-entries", type=int, required=True)
parser.add_argument("peers", nargs="*", help="NAME=HOST:PORT")
options = parser.parse_args()
peers = dict(peer.split("=") for peer in options.peers)

library = ctypes.CDLL("libdqlite.so.0")
library.dqlite_node_errmsg.restype = ctypes.c_char_p
node = ctypes.c_void_p()


def connect(_: Any, name: bytes, descriptor: Any) -> int:
    host, port = peers[name.decode()].rsplit(":", 1)
    try:
        connection = socket.create_connection((host, int(port)), timeout=1)
    except OSError:
        return 1
    connection.setblocking(True)
    descriptor[0] = connection.detach()
    return 0


def check(status: int) -> None:
    if status != 0:
        raise SystemExit(f"error {status}: {library.dqlite_node_errmsg(node).decode()}")


callback = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_char_p, ctypes.POINTER(ctypes.c_int))(connect)
os.makedirs(options.data, exist_ok=True)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])  # also in the threads of the library
check(library.dqlite_node_create(
    ctypes.c_uint64(options.id), options.name.encode(), options.data.encode(), ctypes.byref(node)))
check(library.dqlite_node_set_bind_address(node, options.listen.encode()))
check(library.dqlite_node_set_connect_func(node, callback, None))
check(library.dqlite_node_set_network_latency_ms(node, options.latency))
check(library.dqlite_node_set_snapshot_params(node, options.snapshot_entries, max(options.snapshot_entries, 4)))
check(library.dqlite_node_start(node))
signal.sigwait([signal.SIGTERM])
check(library.dqlite_node_stop(node))
