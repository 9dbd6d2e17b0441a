# A system file of Capsize: how a node of your system is started, and how a client talks to it.
# The values in FILL-IN(…) are invented. Replace each mark by the value of your system, then:
#
#   checker init {{FILE}} --node 127.0.0.1:8080    send these requests to a running node, and show their outcomes
#   checker conform --system {{FILE}}    test the file on a cluster without faults
#   checker rules --system {{FILE}}      test your system against each rule of Raft
#   checker run --system {{FILE}}        test your system under faults
#   checker explore --system {{FILE}}    search for a bug with many different runs

name: mystore

# A command that builds your system, in this directory, before each test.
# install: [make, mystore]

# Files to copy to each node: a file in this directory, or a program in $PATH.
files:
  - from: FILL-IN(such as mystore)

# An image can replace files and start: see docs/system-file.md. A Go package makes checker simulate faster.
# image: mystore:latest
# package: ./cmd/mystore

# The ports that a node binds. Clients use "client". "peer: true" marks a port for other nodes.
ports:
  client: {number: FILL-IN(such as 8080)}
  peer: {number: FILL-IN(such as 8081), peer: true}

# The command line of a node. Each argument is a template; empty ones are omitted.
#   {{.Node}} n1, n2 …    {{.Index}} 0, 1 …    {{.Dir}} the node's directory
# Take the addresses of peers from .Dial: partitions cut these connections.
start:
  - "{{.Dir}}/FILL-IN(such as mystore)"
  - FILL-IN(such as --id)={{.Node}}
  - FILL-IN(such as --listen)={{.Listen "client"}}
  - FILL-IN(such as --raft)={{.Listen "peer"}}
  - FILL-IN(such as --data)={{.Dir}}/data
  - '{{range .Others}}{{arg}}FILL-IN(such as --peer)={{.Node}}={{.Dial "peer"}}{{end}}' # {{arg}} starts a new argument
  # - --peers={{range .Others}}{{.Dial "peer"}}{{.Comma}}{{end}} # a list with commas; .Peers includes this node

# The directory with the node's persistent data.
data: FILL-IN(such as data)

# Steps that form a cluster, if the nodes do not do that on their own.
# form:
#   - {command: ["{{.Dir}}/mystorectl", init]}
#   - {for: others, method: POST, path: '/join?id={{query .Node}}', answers: [{status: 200, means: ok}]}

# The requests of clients. The first rule that matches an answer gives the outcome:
#   ok          executed; "value" selects the value in the answer: a path in JSON, body, $1 for a group of "match"
#   not-found   executed, and the key has no value
#   refused     a compare-and-swap whose condition was not met
#   not-leader  not executed; the client sends the request to the node that "leader" selects, or to the next one
#   fail        not executed, and never will be
#   unknown     indeterminate: may take effect, now or later; also for answers without a rule and for time-outs
# "Requests and answers" in docs/requests.md explains the rules, and checker conform proposes missing ones.
client:
  # headers: {Content-Type: application/json}
  get:
    method: GET
    path: FILL-IN(such as /kv/{{path .Key}})
    answers:
      - {status: 200, means: ok, value: FILL-IN(such as body)}
      - {status: FILL-IN(such as 404), means: not-found}
      - {status: 503, means: not-leader} # a read has no effect, so it is safe to send it to another node
  put:
    method: FILL-IN(such as PUT)
    path: FILL-IN(such as /kv/{{path .Key}})
    body: "FILL-IN(such as {{.Value}})"
    answers:
      - {status: 200, means: ok}
      # Many servers answer 503 also when a write times out or its leader is deposed, and the write may still commit.
      # Use not-leader or fail only for an answer that proves the opposite, or a correct system will look broken.
      # - {status: 503, match: 'not the leader', means: not-leader}
      - {status: 503, means: unknown}
  # cas:
  #   method: POST
  #   path: /kv/{{path .Key}}?expected={{query .Expected}}
  #   body: "{{.Value}}"
  #   answers:
  #     - {status: 200, means: ok}
  #     - {status: 409, means: refused} # add the rules of put for errors too
  # If your system is no key-value store, list its changes and reads instead: see docs/application.md.
  # For lists, sets, counters, queues and transactions see "Other workloads" in docs/requests.md.
  # A system that has only those needs no get and put. For gRPC see docs/requests.md. For any other protocol,
  # checker init --client python (or go) creates a client program.

# How a node reports its role and term, which many rules need. Remove these lines if it cannot.
status:
  method: GET
  path: FILL-IN(such as /status)
  leader: '{{match "(?i)^leader$" .Answer.FILL-IN(such as role)}}' # in any letter case
  term: FILL-IN(such as term) # of an answer in text: "match: 'term=(\d+)'" and "term: $1"

# How a node reports what it has applied: the replicas are then compared at the end.
# state: {method: GET, path: /state, at: applied, parts: {data: digest}}

# Lines of a node's log, with which votes and applied entries are checked even if no client notices a bug.
# vote-line: 'term (?P<term>\d+): voted for (?P<candidate>\S+)'
# apply-line: 'applied (?P<index>\d+) digest (?P<digest>\w+)'

# Settings to test, the default first. The rules of snapshots need a low threshold, and short elections save time.
# Pass them in start, as in --snapshot-entries={{.Setting "snapshot-entries"}}.
# vary:
#   snapshot-entries: [10000, 5, 100]
#   election-timeout: [1s, 300ms]
