# A correct server whose habits each test draws. It has no trace, so that nothing outranks its statuses.
name: habits
package: .
ports:
  client: {number: 7080}
  status: {number: 7090}
  peer: {number: 7070, peer: true}
data: data
env: {GOGC: "100"} # otherwise each start allocates 64 MiB
manages-members: true
vary:
  refresh: [0s, 300ms, 1s, 2500ms, 5s]
  sample-role: ["false", "true"]
  replay: [0s, 1s, 3s]
  demote: [2s, 0s, 800ms]
  promote: [1s, 0s, 3s]
start:
  - ./habits
  - -node={{.Listen "client"}}
  - -status={{.Listen "status"}}
  - -refresh={{.Setting "refresh"}}
  - -sample-role={{.Setting "sample-role"}}
  - -replay={{.Setting "replay"}}
  - -demote={{.Setting "demote"}}
  - -promote={{.Setting "promote"}}
  - --
  - --name={{.Node}}
  - --data=data
  - --listen-client={{.Listen "client"}}
  - --listen-peer={{.Listen "peer"}}
  - --peers={{range .Peers}}{{if .Index}},{{end}}{{.Node}}={{.Listen "peer"}}{{end}}
  - --dial={{range $i, $_ := .Others}}{{if $i}},{{end}}{{.Node}}={{.Dial "peer"}}{{end}}
client:
  get:
    method: GET
    path: /v1/kv/{{path .Key}}
    answers:
      - {status: 200, match: '"value":null', means: not-found}
      - {status: 200, means: ok, value: value}
      - &definite {match: '"outcome":"definite"', means: fail}
      - &indefinite {match: '"outcome":"indefinite"', means: unknown}
  put:
    method: PUT
    path: /v1/kv/{{path .Key}}
    body: '{"value": "{{.Value}}"}'
    answers: [&ok {status: 200, means: ok}, *definite, *indefinite]
status: {method: GET, port: status, path: /, term: term, leader: '{{eq .Answer.role "leader"}}', last: last, commit: commit}
members:
  list: {method: GET, path: /v1/members, each: members, id: id, node: name, learner: '{{not .Answer.voter}}', joint: '{{.Answer.joint}}'}
  promote:
    <<: &change {method: POST, path: /v1/members, answers: [*ok, *definite]}
    body: '{"changes": [{"op": "promote", "name": "{{.Node}}"}]}'
  demote: {<<: *change, body: '{"changes": [{"op": "demote", "name": "{{.Node}}"}]}'}
