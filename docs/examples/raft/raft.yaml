# A Raft whose followers refuse requests, as most do: raft.py, beside this file.
#
#   checker conform --system docs/examples/raft/raft.yaml --nodes 3   # is this file right?
#   checker run --system docs/examples/raft/raft.yaml --nodes 3       # is the system?
#
# For your own system, copy this file and change it from top to bottom. docs/keys.md has every key.
name: raft-in-python
files: # copied to the directory of each node, which is {{.Dir}} below
  - from: raft.py
ports: # on one machine free ports take the place of these numbers
  client: {number: 8000}
  peer: {number: 8001, peer: true}
data: data # below {{.Dir}}: what a node must not lose. Faults of the disk concern this directory
start:
  - /usr/bin/python3
  - "{{.Dir}}/raft.py"
  - --name={{.Node}}
  - --data={{.Dir}}/data
  - --client={{.Listen "client"}}
  - --peer={{.Listen "peer"}}
  # Peers are reached at .Dial, not .Listen: partitions cut the links between the two.
  - --peers={{range .Others}}{{.Node}}={{.Dial "peer"}} {{end}}

client:
  # The first rule that fits an answer counts. An answer that no rule fits is of unknown outcome.
  #
  # A follower answers 307, with the leader's address in the header Location. No rule is needed: the client sends
  # the request to the leader. While no leader is known a node answers 503, and the client tries the next node.
  # not-leader and fail promise that the request has no effect, now or later. In doubt, use unknown.
  get:
    method: GET
    path: /kv/{{path .Key}}
    answers:
      - {status: 200, means: ok, value: value, revision: revision} # of the JSON object {"value": …, "revision": …}
      - {status: 404, means: not-found}
      - {status: 503, means: not-leader}
      - {status: 504, means: fail} # the leader lost its leadership, and a read has no effect
  put:
    method: PUT
    path: /kv/{{path .Key}}
    body: "{{.Value}}"
    answers:
      - {status: 200, means: ok, revision: revision}
      - {status: 503, means: not-leader}
      - {status: 504, means: unknown} # the next leader may have the entry of the write, or not
  cas:
    method: PUT
    path: /kv/{{path .Key}}?expected={{query .Expected}}
    body: "{{.Value}}"
    answers:
      - {status: 200, means: ok, revision: revision}
      - {status: 409, means: refused, value: value, revision: revision} # the key has another value: this one
      - {status: 503, means: not-leader}
      - {status: 504, means: unknown}
  # Optional: the operations of other workloads, such as --workload queue. Here each is a transaction.
  operations:
    list-append:
      append: &append
        method: POST
        path: /txn
        body: '[["append", {{json .Key}}, {{.Value}}]]'
        answers:
          - {status: 200, means: ok}
          - &election {status: 503, means: not-leader}
          - &deposed {status: 504, means: unknown}
      read: &read
        method: POST
        path: /txn
        body: '[["r", {{json .Key}}, null]]'
        answers: [{status: 200, means: ok, value: results.0}, *election, {status: 504, means: fail}]
    set: {add: *append, read: *read}
    counter:
      add-and-get: &add
        method: POST
        path: /txn
        body: '[["add", {{json .Key}}, {{.Value}}]]'
        answers: [{status: 200, means: ok, value: results.0}, *election, *deposed]
      add: {<<: *add, answers: [{status: 200, means: ok}, *election, *deposed]}
      read: *read
    queue:
      enqueue: *append
      dequeue:
        method: POST
        path: /txn
        body: '[["pop", {{json .Key}}, null]]'
        answers: [{status: 200, means: ok, value: results.0}, *election, *deposed]
      read: *read
    list-transactions:
      txn: &txn
        method: POST
        path: /txn
        body: '{{.Value}}' # [["r", "x", null], ["append", "y", 5]]
        answers: [{status: 200, means: ok, value: results}, *election, *deposed]
    register-transactions: {txn: *txn}

# The rest is optional. Each key makes more faults or checks possible.
status: # faults can target the leader, and terms must not decrease
  method: GET
  path: /status
  term: term
  leader: '{{eq .Answer.role "leader"}}'
  last: last # these two indexes show what a node has, and reveal a commit without a quorum
  commit: commit
  consistent: true # role and term are of the same time, so that two leaders of one term are a violation
state: # after the run all nodes must have the same keys and values
  method: GET
  path: /state
  at: applied # the index of the last entry that the node applied
  parts: {keys: digest}
leader-line: 'is the leader of term (\d+)' # in a node's log: no term may have two leaders
expected-errors: '^504 ' # any other error makes a run unknown
