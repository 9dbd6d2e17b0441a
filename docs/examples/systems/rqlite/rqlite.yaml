# rqlite, SQLite on hashicorp/raft: https://github.com/rqlite/rqlite. Needs rqlited in $PATH, and root, since each node
# has its own address:
#
#   checker explore --system docs/examples/systems/rqlite/rqlite.yaml --nodes 4 --nemesis membership
name: rqlite
files: [{from: rqlited}]
ports:
  client: {number: 4001}
  peer: {number: 4002, peer: true}
one-address: true
data: data
start:
  - ./rqlited
  - -node-id={{.Node}}-{{.Incarnation}}
  - -http-addr={{.Listen "client"}}
  - -raft-addr={{.Listen "peer"}}
  - -join-interval=500ms
  - -join-attempts=100
  - '{{if not .Joins}}-bootstrap-expect={{len .Peers}}{{end}}'
  # The first nodes name all nodes. One that joins must not name itself.
  - -join={{range $i, $_ := or (and .Joins .Others) .Peers}}{{if $i}},{{end}}{{.Listen "peer"}}{{end}}
  - data
form:
  - method: POST
    path: /db/execute
    body: '["CREATE TABLE IF NOT EXISTS kv (k TEXT PRIMARY KEY, v INTEGER)"]'
    answers: [&error {match: '"error"', means: unknown}, &ok {status: 200, means: ok}]
client:
  headers: {Content-Type: application/json}
  get:
    method: POST
    path: /db/query?level=strong
    body: '[["SELECT v FROM kv WHERE k = ?", {{json .Key}}]]'
    answers:
      - *error
      - {status: 200, match: '"values"', means: ok, value: results.0.values.0.0}
      - {status: 200, match: '"columns"', means: not-found}
  put:
    method: POST
    path: /db/execute?redirect
    body: '[["REPLACE INTO kv VALUES (?, ?)", {{json .Key}}, {{.Value}}]]'
    answers: [*error, *ok, {status: 301, means: not-leader}]
status: {method: GET, path: '/status?key=store', term: raft.term, leader: '{{eq .Answer.raft.state "Leader"}}'}
members:
  # The request /nodes contacts every node before it answers, so the list is taken from the status.
  list: {method: GET, path: '/status?key=store', each: nodes, id: id, node: addr}
  # There is no add, because a node asks the cluster itself when it starts.
  remove: {method: DELETE, path: /remove, body: '{"id": "{{.ID}}"}'}
