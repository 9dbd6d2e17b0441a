"""A client program that performs the workload bank in SQL, with the wire protocol of dqlite."""
from __future__ import annotations

import json
import random
import socket
import struct
import sys
import time
from typing import Any

# The types of messages, of values and of members, and the code of a locked database.
LEADER, OPEN, EXEC, QUERY, ADD, ASSIGN = 0, 3, 8, 9, 12, 13
FAILURE = 0
BUSY = 5
INTEGER, TEXT = 1, 3
VOTER = 0


class Failure(Exception):
    """An error that the node has answered. Its arguments are the code and the text."""


def word(number: int) -> bytes:
    return struct.pack("<q", number)


def text(string: str) -> bytes:
    encoded = string.encode()
    return encoded + bytes(8 - len(encoded) % 8)


def text_at(body: bytes, offset: int) -> str:
    return body[offset:body.index(0, offset)].decode()


class Connection:
    def __init__(self, address: str) -> None:
        host, port = address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)))
        self.answers = self.socket.makefile("rb")
        self.socket.sendall(word(1))  # the version of the protocol
        self.database = b""
        self.committing = False

    def close(self) -> None:
        self.answers.close()
        self.socket.close()

    def call(self, kind: int, body: bytes) -> bytes:
        self.socket.sendall(struct.pack("<IB3x", len(body) // 8, kind) + body)
        words, kind = struct.unpack("<IB3x", self.answers.read(8))
        body = self.answers.read(8 * words)
        if len(body) < 8 * words:
            raise ConnectionError("the answer is incomplete")
        if kind == FAILURE:
            raise Failure(struct.unpack_from("<q", body)[0], text_at(body, 8))
        return body

    def leader(self) -> str:
        return text_at(self.call(LEADER, word(0)), 8)

    def sql(self, kind: int, statement: str, *parameters: int | str) -> bytes:
        self.database = self.database or self.call(OPEN, text("bank") + word(0) + text(""))
        body = self.database + text(statement)
        if parameters:
            types = bytes([len(parameters)] + [TEXT if isinstance(p, str) else INTEGER for p in parameters])
            body += types + bytes(-len(types) % 8)
            body += b"".join(text(p) if isinstance(p, str) else word(p) for p in parameters)
        return self.call(kind, body)

    def begin(self) -> None:
        while True:
            try:
                self.sql(EXEC, "BEGIN IMMEDIATE")
                return
            except Failure as failure:
                if failure.args[0] != BUSY:
                    raise
                time.sleep(random.uniform(0.002, 0.02))  # another client has the only write transaction

    def transact(self, f: str, bank: str, value: Any) -> dict[str, Any]:
        self.begin()
        self.sql(EXEC, "CREATE TABLE IF NOT EXISTS accounts (bank, id, balance, uses, PRIMARY KEY (bank, id))")
        for account in range(5):
            self.sql(EXEC, "INSERT OR IGNORE INTO accounts VALUES (?, ?, 100, 0)", bank, account)
        # A leader answers a query without asking its followers, so every transaction writes something.
        self.sql(EXEC, "UPDATE accounts SET uses = uses + 1 WHERE bank = ?", bank)
        rows = self.sql(QUERY, "SELECT balance AS b FROM accounts WHERE bank = ? ORDER BY id", bank)
        balances = [balance for _, balance in struct.iter_unpack("<qq", rows[16:-8])]
        outcome: dict[str, Any] = {"type": "ok", "value": balances}
        if f == "transfer":
            source, target, amount = value
            outcome = {"type": "refused" if balances[source] < amount else "ok"}
            if outcome["type"] == "ok":
                change = "UPDATE accounts SET balance = balance + ? WHERE bank = ? AND id = ?"
                self.sql(EXEC, change, -amount, bank, source)
                self.sql(EXEC, change, amount, bank, target)
        self.committing = True
        self.sql(EXEC, "COMMIT")
        return outcome

    def add_voter(self, name: str) -> None:
        number = word(int(name.removeprefix("n")))
        try:
            self.call(ADD, number + text(name))
        except Failure as failure:
            print("add, which an earlier try may have done:", failure, file=sys.stderr)
        self.call(ASSIGN, number + word(VOTER))

    def perform(self, request: dict[str, Any]) -> dict[str, Any]:
        self.committing = False
        if request["f"] == "form":
            self.add_voter(request["args"]["node"])
            return {"type": "ok"}
        leader = self.leader()
        if request["f"] == "status":
            return {"type": "ok", "leader": leader}
        if leader != own_name:
            return {"type": "not-leader", "leader": leader}
        return self.transact(request["f"], request["key"], request["value"])


own_name, own_address = sys.argv[1:]
connection: Connection | None = None
print("ready", flush=True)
for line in sys.stdin:
    operation = json.loads(line)
    try:
        connection = connection or Connection(own_address)
        answer = connection.perform(operation)
    except (OSError, struct.error, Failure) as error:
        answer = {"type": "not-sent", "error": repr(error)}
        if connection:
            answer["type"] = "info" if connection.committing else "fail"
            connection.close()  # which rolls back an open transaction
            connection = None
    print(json.dumps({"id": operation["id"], **answer}), flush=True)
