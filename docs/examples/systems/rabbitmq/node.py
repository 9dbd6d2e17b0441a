"""Starts RabbitMQ with a port mapper (epmd) of its own, which gives it the proxies of Capsize as its peers.

The arguments are NAME=PORT for each peer. Everything listens on loopback, so the cluster must be on one machine.
"""
import os
import socket
import struct
import subprocess
import sys
import time


def connect(port: int) -> socket.socket:
    for _ in range(500):
        try:
            return socket.create_connection(("127.0.0.1", port))
        except ConnectionRefusedError:
            time.sleep(0.01)
    raise SystemExit("epmd does not listen")


def register(mapper: socket.socket, name: str, port: int) -> None:
    """Sends ALIVE2_REQ of Erlang's distribution protocol. The name stays registered while the socket is open."""
    request = struct.pack(">cHBBHHH", b"x", port, 77, 0, 6, 5, len(name)) + name.encode() + bytes(2)
    mapper.sendall(struct.pack(">H", len(request)) + request)
    if mapper.recv(6)[1] != 0:
        raise SystemExit(f"epmd has refused the name {name}")


subprocess.Popen(["setpriv", "--pdeathsig=KILL", "epmd"])  # or the node would seem to survive a crash of the broker
for peer in sys.argv[1:]:
    peer_name, peer_port = peer.split("=")
    connection = connect(int(os.environ["ERL_EPMD_PORT"]))
    register(connection, peer_name, int(peer_port))
    os.set_inheritable(connection.detach(), True)
server = "/usr/lib/rabbitmq/bin/rabbitmq-server"
os.execv(server, [server])
