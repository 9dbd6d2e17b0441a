# The reference node as a user would describe a system: requests over HTTP and a status, but no trace, no digest of its
# state and no sessions. ci/power -black-box copies this file beside a mutant's program.
name: raftnode-by-file
files:
  - {from: ./raftnode, to: raftnode}
ports:
  client: {number: 7080}
  peer: {number: 7070, peer: true}
data: data
checksums: true
wal-files: "*.wal"
any-quorum: true
serve-within: 15s
manages-members: false
max-value-size: 65536
max-key-size: 512
max-batch-size: 4194304
max-groups: 8
vary:
  snapshot-entries: [1000, 200, 20, 8, 2, 1]
  keep-entries: [500, 100, 10, 3, 1]
  message-bytes: [0, 256, 4096]
  apply-bytes: [0, 1, 1024]
start:
  - "{{.Dir}}/raftnode"
  - --name={{.Node}}
  - --data={{.Dir}}/data
  - --listen-client={{.Listen "client"}}
  - --listen-peer={{.Listen "peer"}}
  - '{{if not .Joins}}--peers={{range .Peers}}{{if .Index}},{{end}}{{.Node}}={{.Listen "peer"}}{{end}}{{end}}'
  - '{{if .Joins}}--join={{range $i, $_ := .Others}}{{if $i}},{{end}}{{.Listen "client"}}{{end}}{{end}}'
  - --dial={{range $i, $peer := .Others}}{{if $i}},{{end}}{{.Node}}={{.Dial "peer"}}{{end}}
  - --groups={{.Groups}}
  - --tick=5ms
  - --snapshot-entries={{.Setting "snapshot-entries"}}
  - --keep-entries={{.Setting "keep-entries"}}
  - --message-bytes={{.Setting "message-bytes"}}
  - --apply-bytes={{.Setting "apply-bytes"}}
client:
  get: &get
    method: GET
    path: /v1/kv/{{path .Key}}
    answers:
      - {status: 200, match: '"value":null', means: not-found}
      - {status: 200, means: ok, value: value, revision: modRevision}
      - &definite {match: '"outcome": ?"definite"', means: fail}
  put:
    method: PUT
    path: /v1/kv/{{path .Key}}
    body: '{"value": "{{.Value}}"}'
    answers: &write
      - &ok {status: 200, means: ok, revision: revision}
      - *definite
  cas:
    method: POST
    path: /v1/kv/{{path .Key}}/cas
    body: '{"expected": {"value": "{{.Expected}}"}, "value": "{{.Value}}"}'
    answers:
      - *ok
      - {status: 409, match: '"value":null', means: refused}
      - {status: 409, means: refused, value: value, revision: modRevision}
      - *definite
  delete:
    method: DELETE
    path: /v1/kv/{{path .Key}}
    answers: [{status: 200, match: '"deleted":0', means: not-found}, *ok, *definite]
  watch:
    method: GET
    path: /v1/watch?after={{.After}}&from={{query .Key}}&to={{query .End}}
    answers:
      - {status: 200, means: ok, value: changes, revision: revision}
      - {status: 410, means: compacted, revision: since}
      - *definite
    change: {key: key, value: value, revision: revision, deleted: '{{not .Change.value}}'}
  operations:
    list-append:
      read: *get
      append:
        method: POST
        path: /v1/kv/{{path .Key}}/append
        body: '{"value": "{{.Value}} "}'
        answers: *write
status:
  method: GET
  path: /v1/status
  term: term
  last: last
  commit: commit
  snapshot: snapshot
  leader: '{{eq .Answer.role "leader"}}'
  consistent: true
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
