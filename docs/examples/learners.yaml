# The reference node with three voters and two permanent learners: see docs/administration.md.
name: learners
files: [{from: raftnode}] # a program in $PATH
ports:
  client: {number: 7080}
  peer: {number: 7070, peer: true}
data: data
cluster-sizes: [5]
ready-limit: 10s # every test waits this long for the learners to become voters
start:
  - ./raftnode
  - --name={{.Node}}
  - --data=data
  - --listen-client={{.Listen "client"}}
  - --listen-peer={{.Listen "peer"}}
  - --peers={{range .Peers}}{{.Node}}={{.Listen "peer"}}{{.Comma}}{{end}}
  - --dial={{range .Others}}{{.Node}}={{.Dial "peer"}}{{.Comma}}{{end}}
form: # The steps go to n1, and only the leader changes the members.
  - {method: POST, path: /v1/leader, body: '{"to": "n1"}'}
  - method: POST
    path: /v1/members
    body: '{"changes": [{"op": "demote", "name": "n4"}, {"op": "demote", "name": "n5"}]}'
client:
  get:
    method: GET
    path: /v1/kv/{{path .Key}}
    answers:
      - {status: 200, means: ok, value: value}
      - &definite {match: '"outcome":"definite"', means: fail}
      - &indefinite {match: '"outcome":"indefinite"', means: unknown}
  put:
    method: PUT
    path: /v1/kv/{{path .Key}}
    body: '{"value": "{{.Value}}"}'
    answers: [{status: 200, means: ok}, *definite, *indefinite]
status: {method: GET, path: /v1/status, term: term, leader: '{{eq .Answer.role "leader"}}', last: last, commit: commit}
members: # There is no call that changes the members, so no fault promotes a learner.
  list: {method: GET, path: /v1/members, each: members, node: name, learner: '{{not .Answer.voter}}'}
