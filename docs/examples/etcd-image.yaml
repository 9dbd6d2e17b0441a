# etcd in a container image, which needs no shell and may run as any user:
#
#   checker run --system docs/examples/etcd-image.yaml --nemesis partition,kill,address
#
# The image starts etcd by its own entry point or command, and the environment configures it.
name: etcd-image
image: my-etcd:latest
ports:
  client: {number: 2379}
  peer: {number: 2380, peer: true}
one-address: true
peers-by-name: true # .Dial gives host names, so a node may return with another IP address
data: data
env:
  ETCD_NAME: "{{.Node}}"
  ETCD_DATA_DIR: "{{.Dir}}/data"
  ETCD_LISTEN_CLIENT_URLS: http://{{.Listen "client"}}
  ETCD_ADVERTISE_CLIENT_URLS: http://{{.Dial "client"}}
  ETCD_LISTEN_PEER_URLS: http://{{.Listen "peer"}}
  ETCD_INITIAL_ADVERTISE_PEER_URLS: http://{{.Dial "peer"}}
  ETCD_INITIAL_CLUSTER: '{{range .Peers}}{{if .Index}},{{end}}{{.Node}}=http://{{.Dial "peer"}}{{end}}'
  ETCD_LOGGER: zap
client:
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
  commit: raftIndex
  applied-term: true # term of the last applied entry, not the node's current term
  leader: '{{eq .Answer.leader .Answer.header.member_id}}'
leader-line: 'became leader at term (\d+)'
expected-errors: 'etcdserver: '
