def init(state):
    state.total = 0
    state.sessions = {}  # Each open session has the sequence number of its last request, and the answer to that.

def login(state, op):
    state.sessions[op.value] = (0, 0)

def add(state, op):
    sequence = op.args["sequence"]
    last = state.sessions.get(op.args["session"])
    if last == None or sequence < last[0]:
        require(op.result == "refused", "the session is closed, or has sent a later request")
        return
    require(op.result == "ok", "the session is open")
    if sequence == last[0]:
        require(op.answer["result"] == last[1], "a repeated request must get its first answer")
        return
    state.total += 1
    require(op.answer["result"] == state.total, "the total is now %d" % state.total)
    state.sessions[op.args["session"]] = (sequence, state.total)

def logout(state, op):
    state.sessions.pop(op.args["session"], None)

def total(state, op):
    require(op.result == "ok" and op.answer["result"] == state.total, "the total is %d" % state.total)

def next_request(earlier):
    sessions = [op.value for op in earlier if op.request == "login" and op.result == "ok"]
    action = choose(["add"] * 6 + ["login", "logout", "total"]) if sessions else "login"
    if action in ["login", "total"]:
        return request(action)
    session = choose(sessions[-2:])
    if action == "logout":
        return request(action, session = session)
    sent = [op.args["sequence"] for op in earlier if op.request == "add" and op.args["session"] == session]
    return request(action, session = session, sequence = sent[-1] + choose([0, 1]) if sent else 1)

final = ["total"]
