"""Client program for RedisRaft. It speaks Redis's protocol."""
import json
import socket
import sys

CAS = """local found = redis.call('GET', KEYS[1])
if found == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) end
return found"""
REFUSED = ("MOVED", "CLUSTERDOWN", "NOCLUSTER", "LOADING")

host, port = sys.argv[1].rsplit(":", 1)
node = None


def ask(*words):
    parts = [str(word).encode() for word in words]
    node.write(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts))
    node.flush()
    line = node.readline().decode()
    if line.startswith("$") and int(line[1:]) >= 0:
        return "$" + node.read(int(line[1:]) + 2).decode().strip()
    return line.strip() or "-connection lost"


def status():
    fields = dict(line.split(":", 1) for line in ask("INFO", "raft").splitlines() if ":" in line)
    if fields.get("raft_state") != "up":
        return {"type": "info", "error": "the node is not up"}
    role = fields["raft_role"].removeprefix("pre-")
    return {"type": "ok", "role": role, "term": int(fields["raft_current_term"])}


def perform(operation):
    global node
    try:
        node = node or socket.create_connection((host, int(port))).makefile("rwb")
    except OSError as error:
        return {"type": "not-sent", "error": str(error)}
    f, key, value = operation["f"], operation.get("key"), operation.get("value")
    if f == "status":
        return status()
    if f == "transfer":
        answer = ask("RAFT.TRANSFER_LEADER", operation["args"]["index"] + 1)
    elif f == "cas":
        answer = ask("EVAL", CAS, 1, key, *value)
    else:
        answer = ask("SET", key, value) if f == "write" else ask("GET", key)
    error = answer[1:]
    if error.startswith(REFUSED):
        return {"type": "not-leader", "leader": error.split()[-1], "error": error}
    if answer[0] == "-":
        return {"type": "info", "error": error}
    found = None if answer in ("+OK", "$-1") else int(error)
    return {"type": "refused" if f == "cas" and found != value[0] else "ok", "value": found}


print("ready", flush=True)
for line in sys.stdin:
    operation = json.loads(line)
    try:
        outcome = perform(operation)
    except OSError as error:
        outcome = {"type": "info", "error": str(error)}
    if outcome["type"] == "info":
        node = None
    print(json.dumps({"id": operation["id"], **outcome}), flush=True)
