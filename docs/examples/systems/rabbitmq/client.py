"""A client program that performs the workload queue on the quorum queues of RabbitMQ, with the library pika."""
from __future__ import annotations

import json
import sys
from typing import Any

import pika

host, port = sys.argv[1].rsplit(":", 1)
QUEUES = ["queue-1", "capsize-ready"]


def connect() -> Any:
    channel = pika.BlockingConnection(pika.ConnectionParameters(host, int(port), heartbeat=0)).channel()
    channel.confirm_delivery()
    return channel


def perform(channel: Any, request: dict[str, Any]) -> int | None:
    if request["f"] == "form":  # all nodes have joined by now, so each gets a replica
        for queue in QUEUES:
            channel.queue_declare(
                queue, durable=True, arguments={"x-queue-type": "quorum", "x-quorum-initial-group-size": 7})
    elif request["f"] == "enqueue":
        channel.basic_publish("", request["key"], str(request["value"]), mandatory=True)
    elif request["f"] == "dequeue":
        # The broker confirms no acknowledgement. Without one, the delivery itself is the committed removal.
        _, _, body = channel.basic_get(request["key"], auto_ack=True)
        return None if body is None else int(body)
    return None


channel = None
print("ready", flush=True)
for line in sys.stdin:
    operation = json.loads(line)
    try:
        channel = channel or connect()
        answer = {"type": "ok", "value": perform(channel, operation)}
    except (OSError, pika.exceptions.AMQPError) as error:
        answer = {"type": "info" if channel else "not-sent", "error": repr(error)}
        channel = None
    print(json.dumps({"id": operation["id"], **answer}), flush=True)
