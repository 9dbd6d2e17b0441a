#!/usr/bin/python3
"""A key-value store with a line protocol. Only the first node stores keys, in a file; the others forward
requests to it. The store is correct under every fault, and available only while that node is.
"""
import argparse
import os
import socket
import socketserver
import threading

parser = argparse.ArgumentParser()
parser.add_argument("--name")
parser.add_argument("--listen")
parser.add_argument("--data")
parser.add_argument("--nodes", nargs="+")
options = parser.parse_args()
nodes = dict(one.split("=") for one in options.nodes)
first = min(nodes)
keys, lock = {}, threading.Lock()

os.makedirs(options.data, exist_ok=True)
log = open(os.path.join(options.data, "log"), "a+")
log.seek(0)
for line in log:
    if line.endswith("\n"):
        key, value = line.split()
        keys[key] = value


def write(key, value):
    log.write(f"{key} {value}\n")
    log.flush()
    os.fsync(log.fileno())
    keys[key] = value
    return "ok"


def do(verb, key, *values):
    with lock:
        if verb == "get":
            return f"ok {keys.get(key, '')}"
        if verb == "put":
            return write(key, values[0])
        if verb == "cas":
            return write(key, values[1]) if keys.get(key) == values[0] else "refused"
        return "error what is " + verb


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        line = self.rfile.readline()
        if not line.endswith(b"\n"):  # Capsize connects without a request to see whether the node listens.
            return
        if options.name == first:
            self.wfile.write((do(*line.decode().split()) + "\n").encode())
            return
        host, port = nodes[first].rsplit(":", 1)
        try:
            with socket.create_connection((host, int(port)), timeout=2) as leader:
                leader.sendall(line)
                self.wfile.write(leader.makefile("rb").readline())
        except OSError as error:
            self.wfile.write(f"error {first} does not answer: {error}\n".encode())


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 128


host, port = options.listen.rsplit(":", 1)
Server((host, int(port)), Handler).serve_forever()
