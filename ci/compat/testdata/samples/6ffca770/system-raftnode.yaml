# The reference node, described like anybody's Raft. Its own main runs in virtual time:
#
#   checker simulate --system docs/examples/raftnode.yaml --seeds 10000
name: raftnode-main
package: ../../cmd/raftnode
files: [{from: raftnode}] # for checker run, from $PATH
ports:
  client: {number: 7080}
  peer: {number: 7070, peer: true}
data: data
env: {GOGC: "100"} # otherwise each start allocates 64 MiB, which takes longer than the rest of a simulation
trace: trace.jsonl
vary:
  snapshot-entries: [200, 2, 8, 20]
  keep-entries: [100, 1, 3, 10]
start:
  - ./raftnode
  - --name={{.Node}}
  - --data=data
  - --trace=trace.jsonl
  - --listen-client={{.Listen "client"}}
  - --listen-peer={{.Listen "peer"}}
  - --peers={{range .Peers}}{{if .Index}},{{end}}{{.Node}}={{.Listen "peer"}}{{end}}
  - --dial={{range $i, $_ := .Others}}{{if $i}},{{end}}{{.Node}}={{.Dial "peer"}}{{end}}
  - --snapshot-entries={{.Setting "snapshot-entries"}}
  - --keep-entries={{.Setting "keep-entries"}}
client:
  get:
    method: GET
    path: /v1/kv/{{path .Key}}
    answers:
      - {status: 200, match: '"value":null', means: not-found}
      - {status: 200, means: ok, value: value, revision: modRevision}
      - &definite {match: '"outcome":"definite"', means: fail}
      - &indefinite {match: '"outcome":"indefinite"', means: unknown}
  put:
    method: PUT
    path: /v1/kv/{{path .Key}}
    body: '{"value": "{{.Value}}"}'
    answers: [&ok {status: 200, means: ok, revision: revision}, *definite, *indefinite]
  cas:
    method: POST
    path: /v1/kv/{{path .Key}}/cas
    body: '{"expected": {"value": "{{.Expected}}"}, "value": "{{.Value}}"}'
    answers: [*ok, {status: 409, means: refused}, *definite, *indefinite]
status: {method: GET, path: /v1/status, term: term, leader: '{{eq .Answer.role "leader"}}', consistent: true}
state: {method: GET, path: /v1/state, at: applied, parts: {log: log, digest: digest, content: content}}
