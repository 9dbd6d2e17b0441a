# Two Raft groups on each node, each with its own etcd. The client decides which of them holds a key.
#
#   checker run --system docs/examples/groups/etcd.yaml
name: two-etcds
files:
  - from: etcd # a program in $PATH
  - from: start.sh
ports:
  client: {number: 2379}
  peer: {number: 2380, peer: true}
  client-b: {number: 2381}
  peer-b: {number: 2382, peer: true}
one-address: true
data: data
start:
  - ./start.sh
  - "{{.Node}}"
  - 'a{{arg}}{{.Listen "client"}}{{arg}}{{.Listen "peer"}}'
  - '{{range .Peers}}{{if .Index}},{{end}}{{.Node}}=http://{{.Listen "peer"}}{{end}}'
  - 'b{{arg}}{{.Listen "client-b"}}{{arg}}{{.Listen "peer-b"}}'
  - '{{range .Peers}}{{if .Index}},{{end}}{{.Node}}=http://{{.Listen "peer-b"}}{{end}}'
group-names: [a, b]
group-by: hash
client:
  port: '{{if eq .Group "a"}}client{{else}}client-b{{end}}'
  get:
    method: POST
    path: /v3/kv/range
    body: '{"key": "{{base64 .Key}}"}'
    answers:
      - {status: 200, match: '"kvs"', means: ok, value: kvs.0.value | base64, revision: kvs.0.mod_revision}
      - {status: 200, means: not-found}
  put:
    method: POST
    path: /v3/kv/put
    body: '{"key": "{{base64 .Key}}", "value": "{{base64 .Value}}"}'
    answers:
      - {status: 200, means: ok, revision: header.revision}
status:
  method: POST
  path: /v3/maintenance/status
  body: '{}'
  per-group: true
  term: raftTerm
  applied-term: true
  leader: '{{eq .Answer.leader .Answer.header.member_id}}'
leader-line: '^group (?P<group>\w+): .* became leader at term (?P<term>\d+)'
