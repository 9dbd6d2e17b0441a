HIDDEN = 2  # A delivered message returns after this many seconds, unless it is acknowledged.

def init(state):
    state.messages = {}  # Each message has the earliest and the latest time at which it can become visible.

def enqueue(state, op):
    state.messages[op.value] = (0, 0)

def dequeue(state, op):
    if op.result != "ok":
        for message, (_, latest) in state.messages.items():
            require(op.began <= latest, "the message %d should be visible" % message)
        return
    message = op.answer["result"]
    require(message in state.messages, "the message was acknowledged, or never sent")
    require(op.ended >= state.messages[message][0], "the message should still be hidden")
    state.messages[message] = (op.began + HIDDEN - 0.01, op.ended + HIDDEN + 0.01)

def ack(state, op):
    state.messages.pop(op.args["message"], None)

def nack(state, op):
    if op.args["message"] in state.messages:
        state.messages[op.args["message"]] = (0, 0)

def next_request(earlier):
    if earlier and earlier[-1].request == "dequeue" and earlier[-1].result == "ok" and choose([True] * 4 + [False]):
        return request(choose(["ack", "ack", "nack"]), message = earlier[-1].answer["result"])
    return request(choose(["enqueue", "dequeue", "dequeue"]))

final = ["dequeue"]
