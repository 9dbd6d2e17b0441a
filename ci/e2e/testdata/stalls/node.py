"""A durable store of one node. After a restart it rejects all requests for STALL seconds."""
import os
import sqlite3
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

data, address = sys.argv[1:]
os.makedirs(data, exist_ok=True)
serves_at = time.monotonic() + (float(os.environ["STALL"]) if os.listdir(data) else 0)
db = sqlite3.connect(data + "/db", isolation_level=None)
db.execute("pragma synchronous = extra")
db.execute("create table if not exists kv (key primary key, value)")


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        value = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        if time.monotonic() < serves_at:
            return self.send_error(503)
        if self.command == "PUT":
            db.execute("replace into kv values (?, ?)", (self.path, value))
        rows = db.execute("select value from kv where key = ?", (self.path,)).fetchall()
        if not rows:
            return self.send_error(404)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(rows[0][0])

    do_PUT = do_GET


host, port = address.rsplit(":", 1)
HTTPServer((host, int(port)), Handler).serve_forever()
