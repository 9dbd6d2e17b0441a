"""A store with groups, whose nodes share one SQLite file instead of a protocol. The last argument names its bug."""

import json
import os
import sqlite3
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

address, bug = sys.argv[1:]
lock = threading.Lock()
db = sqlite3.connect(os.environ["DATABASE"], timeout=60, check_same_thread=False, isolation_level=None)
db.executescript("""
    PRAGMA synchronous = OFF;
    BEGIN IMMEDIATE;
    CREATE TABLE IF NOT EXISTS data (shard, key, value, PRIMARY KEY (shard, key));
    CREATE TABLE IF NOT EXISTS shards (shard PRIMARY KEY, voters);
    INSERT OR IGNORE INTO shards VALUES ('0', 'n1 n2 n3'), ('1', 'n1 n2 n3');
    COMMIT;
""")
if bug == "short-replay":
    db.execute("UPDATE data SET value = substr(value, 1, 4096)")


def perform(action: str, shard: str, argument: str, body: str) -> object:
    """Returns the answer to a request. The first voter of a group is its leader."""
    groups = {name: voters.split() for name, voters in db.execute("SELECT * FROM shards")}
    others = [voter for voter in groups.get(shard, []) if voter != argument]
    voters = {"add": others + [argument], "remove": others, "lead": [argument] + others, "create": ["n1", "n2", "n3"]}
    if action == "status":
        return {name: {"leader": own[0], "voters": own} for name, own in groups.items()}
    if action == "get":
        rows = db.execute("SELECT value FROM data WHERE shard = ? AND key = ?", (shard, argument)).fetchall()
        return {"value": rows[0][0]} if rows else {}
    if action == "put":
        db.execute("REPLACE INTO data VALUES (?, ?, ?)", (shard, argument, body))
    if action in voters:
        db.execute("REPLACE INTO shards VALUES (?, ?)", (shard, " ".join(voters[action])))
    if action == "delete":
        db.execute("DELETE FROM shards WHERE shard = ?", (shard,))
    if (action == "delete" and bug != "keeps-files") or (action == "add" and bug == "empty-replica"):
        db.execute("DELETE FROM data WHERE shard = ?", (shard,))
    return {}


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        action, shard, argument = (self.path + "//").split("/")[1:4]
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        with lock:
            answer = json.dumps(perform(action, shard, argument, body))
        self.send_response(200)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer.encode())

    def log_message(self, format: str, *args: object) -> None:
        pass


host, port = address.split(":")
ThreadingHTTPServer.request_queue_size = 64
ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
