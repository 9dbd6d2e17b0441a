# A correct server whose habits each test draws. It has no trace, so that nothing outranks its statuses and its log.
name: front
package: .
ports:
  client: {number: 7080}
  node: {number: 7090}
  peer: {number: 7070, peer: true}
data: data
env: {GOGC: "100"} # otherwise each start allocates 64 MiB
manages-members: true
vary:
  habit: [none]
  bug: [none]
  refresh: [0s, 300ms, 1s, 2500ms, 5s]
  sample-role: ["false", "true"]
  replay: [0s, 1s, 3s]
  demote: [0s, 2s, 800ms]
  promote: [0s, 1s, 3s]
start:
  - ./front
  - -name={{.Node}}
  - -front={{.Listen "client"}}
  - -node={{.Listen "node"}}
  - -fronts={{range .Peers}}{{.Node}}={{.Listen "client"}}{{.Comma}}{{end}}
  - -habit={{.Setting "habit"}}
  - -bug={{.Setting "bug"}}
  - -refresh={{.Setting "refresh"}}
  - -sample-role={{.Setting "sample-role"}}
  - -replay={{.Setting "replay"}}
  - -demote={{.Setting "demote"}}
  - -promote={{.Setting "promote"}}
  - --
  - --name={{.Node}}
  - --data=data
  - --listen-client={{.Listen "node"}}
  - --listen-peer={{.Listen "peer"}}
  - --peers={{range .Peers}}{{.Node}}={{.Listen "peer"}}{{.Comma}}{{end}}
  - --dial={{range .Others}}{{.Node}}={{.Dial "peer"}}{{.Comma}}{{end}}
role-line: 'term (?P<term>\d+): became (?P<role>\w+)'
vote-line: 'term (?P<term>\d+): voted for (?P<candidate>\w+)'
apply-line: 'applied (?P<index>\d+) digest (?P<digest>\w+)'
client:
  get:
    method: GET
    path: /v1/kv/{{path .Key}}
    answers:
      - {status: 200, if: '{{not .Answer.value}}', means: not-found}
      - {status: 200, means: ok, value: value, revision: modRevision}
      - &definite {match: '"outcome": ?"definite"', means: fail}
      - &indefinite {match: '"outcome": ?"indefinite"', means: unknown}
  put:
    method: PUT
    path: /v1/kv/{{path .Key}}
    body: '{"value": "{{.Value}}"}'
    answers: [{status: 200, means: ok, revision: revision}, *definite, *indefinite]
  watch:
    method: GET
    path: /v1/watch?after={{.After}}&from={{query .Key}}&to={{query .End}}
    answers: [{status: 200, means: ok, value: changes, revision: revision}, *definite, *indefinite]
    change: {key: key, value: value, revision: revision, deleted: '{{not .Change.value}}'}
  lock: {fencing: true}
  operations:
    set:
      add: &change
        method: POST
        path: /op/set/add/{{path .Key}}
        body: '{{json .Value}}'
        answers: [&ok {status: 200, means: ok}, *definite, *indefinite]
      read: &read
        <<: *change
        path: /op/set/read/{{path .Key}}
        answers: [&value {status: 200, means: ok, value: value}, *definite, *indefinite]
    unique-ids:
      generate: {<<: *read, path: /op/unique-ids/generate/all}
    list-transactions:
      txn: {<<: *read, path: /op/list-transactions/txn/all, body: '{{.Value}}'}
    plain-lock:
      acquire:
        <<: *change
        path: /op/plain-lock/acquire/{{path .Key}}
        answers: [*value, &refused {status: 409, means: refused}, *definite, *indefinite]
      release:
        <<: *change
        path: /op/plain-lock/release/{{path .Key}}
        answers: [*ok, *refused, *definite, *indefinite]
status:
  method: GET
  path: /v1/status
  term: term
  leader: '{{eq .Answer.role "leader"}}'
  consistent: true
  last: last
  commit: commit
state: {method: GET, path: /v1/state, at: applied, parts: {content: content}}
members:
  list: {method: GET, path: /v1/members, each: members, id: id, node: name, learner: '{{not .Answer.voter}}', joint: '{{.Answer.joint}}'}
  promote: {method: POST, path: /v1/members, body: '{"changes": [{"op": "promote", "name": "{{.Node}}"}]}'}
  demote: {method: POST, path: /v1/members, body: '{"changes": [{"op": "demote", "name": "{{.Node}}"}]}'}
