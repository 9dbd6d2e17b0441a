"""Threads that race for a server on loopback, and print its answers with the time."""

import random
import socket
import threading
import time


def serve(listener: socket.socket) -> None:
    for count in range(12):
        connection, (_, port) = listener.accept()
        with connection:
            connection.sendall(f"{count} {port} {connection.recv(100).decode()}".encode())


def ask(port: int, name: str) -> None:
    for _ in range(4):
        time.sleep(random.random())
        with socket.create_connection(("127.0.0.1", port), timeout=5) as connection:
            connection.sendall(name.encode())
            print("answer", connection.recv(100).decode(), time.time_ns(), hash(name), flush=True)


server = socket.create_server(("127.0.0.1", 0))
for client in "abc":
    threading.Thread(target=ask, args=(server.getsockname()[1], client)).start()
serve(server)
