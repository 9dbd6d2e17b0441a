# etcd through its HTTP gateway:
#
#   checker run --system docs/examples/etcd.yaml
#
# etcd advertises one address to all peers, so on one machine each node runs in its own network namespace.
# That takes root, a kernel with user namespaces, or --cluster docker.
name: etcd-by-file
files:
  - from: etcd # a program in $PATH
ports:
  client: {number: 2379}
  peer: {number: 2380, peer: true}
one-address: true
data: data
max-value-size: 700000 # a request has at most 1.5 MiB, and a cas has two values
start:
  - "{{.Dir}}/etcd"
  - --name={{.Node}}
  - --data-dir={{.Dir}}/data
  - --listen-client-urls=http://{{.Listen "client"}}
  - --advertise-client-urls=http://{{.Listen "client"}}
  - --listen-peer-urls=http://{{.Listen "peer"}}
  - --initial-advertise-peer-urls=http://{{.Listen "peer"}}
  - --initial-cluster={{range .Peers}}{{if .Index}},{{end}}{{.Node}}=http://{{.Listen "peer"}}{{end}}
  - --logger=zap
  - --log-outputs=stderr
client:
  get:
    method: POST
    path: /v3/kv/range
    body: '{"key": "{{base64 .Key}}"}'
    answers: &read
      - {status: 200, match: '"kvs"', means: ok, value: kvs.0.value | base64, revision: kvs.0.mod_revision}
      - {status: 200, means: not-found}
  get-stale:
    method: POST
    path: /v3/kv/range
    body: '{"key": "{{base64 .Key}}", "serializable": true}'
    answers: *read
  put:
    method: POST
    path: /v3/kv/put
    body: '{"key": "{{base64 .Key}}", "value": "{{base64 .Value}}"}'
    answers:
      - {status: 200, means: ok, revision: header.revision}
      - {match: too many requests, means: fail}
  cas:
    method: POST
    path: /v3/kv/txn
    body: >-
      {"compare": [{"target": "VALUE", "result": "EQUAL", "key": "{{base64 .Key}}", "value": "{{base64 .Expected}}"}],
       "success": [{"request_put": {"key": "{{base64 .Key}}", "value": "{{base64 .Value}}"}}],
       "failure": [{"request_range": {"key": "{{base64 .Key}}"}}]}
    answers:
      - {status: 200, match: '"succeeded":true', means: ok, revision: header.revision}
      - status: 200
        means: refused
        value: responses.0.response_range.kvs.0.value | base64
        revision: responses.0.response_range.kvs.0.mod_revision
      - {match: too many requests, means: fail}
status:
  method: POST
  path: /v3/maintenance/status
  body: '{}'
  term: raftTerm
  applied-term: true # term of the last applied entry, not the node's current term
  leader: '{{eq .Answer.leader .Answer.header.member_id}}'
leader-line: 'became leader at term (\d+)'
expected-errors: 'etcdserver: '
