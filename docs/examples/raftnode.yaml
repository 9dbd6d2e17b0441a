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
stable-leader: true
stop: {within: 20s}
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
  - '{{if not .Joins}}--peers={{range .Peers}}{{if .Index}},{{end}}{{.Node}}={{.Listen "peer"}}{{end}}{{end}}'
  - '{{if .Joins}}--join={{range $i, $_ := .Others}}{{if $i}},{{end}}{{.Listen "client"}}{{end}}{{end}}'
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
  delete:
    method: DELETE
    path: /v1/kv/{{path .Key}}
    answers: [{status: 200, match: '"deleted":0', means: not-found}, *ok, *definite, *indefinite]
  watch:
    method: GET
    path: /v1/watch?after={{.After}}&from={{query .Key}}&to={{query .End}}
    answers:
      - {status: 200, means: ok, value: changes, revision: revision}
      - {status: 410, means: compacted, revision: since}
      - *definite
    change: {key: key, value: value, revision: revision, deleted: '{{not .Change.value}}'}
status:
  method: GET
  path: /v1/status
  term: term
  leader: '{{eq .Answer.role "leader"}}'
  consistent: true
  last: last
  commit: commit
  snapshot: snapshot
state: {method: GET, path: /v1/state, at: applied, parts: {log: log, digest: digest, content: content}}
members:
  list:
    method: GET
    path: /v1/members
    each: members
    id: id
    node: name
    learner: '{{not .Answer.voter}}'
    joint: '{{.Answer.joint}}'
  add:
    <<: &change {method: POST, path: /v1/members, answers: [{status: 200, means: ok}, *definite]}
    body: '{"changes": [{"op": "add", "name": "{{.Node}}", "address": "{{.Dial "peer"}}"}]}'
  add-learner:
    <<: *change
    body: '{"changes": [{"op": "add-learner", "name": "{{.Node}}", "address": "{{.Dial "peer"}}"}]}'
  promote: {<<: *change, body: '{"changes": [{"op": "promote", "name": "{{.Node}}"}]}'}
  demote: {<<: *change, body: '{"changes": [{"op": "demote", "name": "{{.Node}}"}]}'}
  remove: {<<: *change, body: '{"changes": [{"op": "remove", "name": "{{.Node}}"}]}'}
  replace:
    <<: *change
    body: >-
      {"changes": [{"op": "remove", "name": "{{.Node}}"},
                   {"op": "add", "name": "{{.Node}}", "address": "{{.Dial "peer"}}"}]}
transfer: {<<: *change, path: /v1/leader, body: '{"to": "{{.Node}}"}'}
