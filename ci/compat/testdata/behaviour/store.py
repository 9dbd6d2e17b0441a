#!/usr/bin/python3
"""A correct store of one node: store.py DIRECTORY HOST:PORT. It needs its directory, and does not create it."""
import json
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

directory, address = sys.argv[1:]
if not os.path.isdir(directory):
    print("the directory is missing:", directory)
    sys.exit(1)
if "DB_PASSWORD" in os.environ:
    print("warning: logging in with", os.environ["DB_PASSWORD"], flush=True)

log = open(os.path.join(directory, "log"), "a+")
os.fsync(os.open(directory, os.O_RDONLY))
log.seek(0)
complete = log.read().rpartition("\n")[0].rstrip("\0")
values: dict[str, str] = dict(json.loads(line) for line in complete.splitlines())
log.truncate(len(complete) + 1 if complete else 0)
os.fsync(log.fileno())


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200 if self.path in values else 404)
        self.end_headers()
        self.wfile.write(values.get(self.path, "").encode())

    def do_PUT(self) -> None:
        key, _, value = self.path.partition("?")
        print(json.dumps([key, value]), file=log, flush=True)
        os.fsync(log.fileno())
        values[key] = value
        self.send_response(204)
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        pass


host, _, port = address.rpartition(":")
HTTPServer((host, int(port)), Handler).serve_forever()
