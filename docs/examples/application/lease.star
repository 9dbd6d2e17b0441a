LEASE = 2  # A grant or a renewal lasts this many seconds.

def init(state):
    state.token = 0
    state.ends = None  # A held lock has the earliest and the latest time at which its lease can end.

def may_be_held(state, op):
    return state.ends != None and op.began <= state.ends[1]

def may_be_free(state, op):
    return state.ends == None or op.ended >= state.ends[0]

def begin_lease(state, op):
    state.ends = (op.began + LEASE - 0.01, op.ended + LEASE + 0.01)

def acquire(state, op):
    if op.result != "ok":
        require(may_be_held(state, op), "nobody holds the lock")
        return
    require(may_be_free(state, op), "the lock is held, and its lease has not ended")
    require(op.answer["result"] > state.token, "the token is not greater than the last one")
    state.token = op.answer["result"]
    begin_lease(state, op)

def is_of_holder(state, op):
    has_token = op.args["token"] == state.token
    if op.result == "ok":
        require(has_token and may_be_held(state, op), "this client does not hold the lock")
        return True
    require(not has_token or may_be_free(state, op), "this client holds the lock")
    return False

def renew(state, op):
    if is_of_holder(state, op):
        begin_lease(state, op)

def release(state, op):
    if is_of_holder(state, op):
        state.ends = None

def next_request(earlier):
    if earlier and earlier[-1].request != "release" and earlier[-1].result == "ok":
        action = choose(["renew", "release", "release"])
        return request(action, token = earlier[-1].answer["result"], wait = choose([0, 0, 0.1, 0.5, 2.5]))
    return request("acquire", wait = 0.01)

final = ["acquire"]
