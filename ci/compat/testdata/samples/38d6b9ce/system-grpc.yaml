# etcd through its gRPC API:
#
#   checker run --system docs/examples/etcd-grpc.yaml
#
# etcd advertises one address to all peers, so on one machine each node runs in its own network namespace.
# That takes root, a kernel with user namespaces, or --cluster docker.
name: etcd-by-grpc
files:
  - from: etcd # a program in $PATH
ports:
  client: {number: 2379}
  peer: {number: 2380, peer: true}
one-address: true
data: data
max-value-size: 700000 # a request has at most 1.5 MiB, and a cas has two values
vary:
  snapshot-count: [10000, 1000, 100, 10]
start:
  - "{{.Dir}}/etcd"
  - --name={{.Node}}
  - --data-dir={{.Dir}}/data
  - --listen-client-urls=http://{{.Listen "client"}}
  - --advertise-client-urls=http://{{.Listen "client"}}
  - --listen-peer-urls=http://{{.Listen "peer"}}
  - --initial-advertise-peer-urls=http://{{.Listen "peer"}}
  - --initial-cluster={{range $i, $_ := .Members}}{{if $i}},{{end}}{{.Node}}=http://{{.Listen "peer"}}{{end}}
  - --initial-cluster-state={{if .Joins}}existing{{else}}new{{end}}
  - --snapshot-count={{.Setting "snapshot-count"}}
  - --pre-vote # the default from v3.5 on; without it, a new voter can lose dozens of elections in a row
  - --logger=zap
  - --log-outputs=stderr
  - '{{if .Survivor}}--force-new-cluster{{end}}'
protos: [etcd.proto]
client:
  get:
    method: etcdserverpb.KV/Range
    body: '{"key": "{{base64 .Key}}"}'
    answers: &read
      - {code: OK, if: '{{not .Answer.kvs}}', means: not-found}
      - {code: OK, means: ok, value: kvs.0.value | base64, revision: kvs.0.mod_revision}
  get-stale:
    method: etcdserverpb.KV/Range
    body: '{"key": "{{base64 .Key}}", "serializable": true}'
    answers: *read
  put:
    method: etcdserverpb.KV/Put
    body: '{"key": "{{base64 .Key}}", "value": "{{base64 .Value}}"}'
    answers:
      - {code: OK, means: ok, revision: header.revision}
      - {match: too many requests, means: fail}
  cas:
    method: etcdserverpb.KV/Txn
    body: >-
      {"compare": [{"target": "VALUE", "key": "{{base64 .Key}}", "value": "{{base64 .Expected}}"}],
       "success": [{"request_put": {"key": "{{base64 .Key}}", "value": "{{base64 .Value}}"}}],
       "failure": [{"request_range": {"key": "{{base64 .Key}}"}}]}
    answers:
      - {code: OK, if: '{{.Answer.succeeded}}', means: ok, revision: header.revision}
      - code: OK
        means: refused
        value: responses.0.response_range.kvs.0.value | base64
        revision: responses.0.response_range.kvs.0.mod_revision
      - {match: too many requests, means: fail}
  delete:
    method: etcdserverpb.KV/DeleteRange
    body: '{"key": "{{base64 .Key}}"}'
    answers:
      - {code: OK, if: '{{eq .Answer.deleted 1}}', means: ok, revision: header.revision}
      - {code: OK, means: not-found}
      - {match: too many requests, means: fail}
status:
  method: etcdserverpb.Maintenance/Status
  term: raftTerm
  commit: raftIndex
  applied-term: true # term of the last applied entry, not the node's current term
  leader: '{{eq .Answer.leader .Answer.header.member_id}}'
restore:
  files: [{from: etcdctl}, {from: etcdutl, or: etcdctl}] # without them the other faults still work
  backup:
    command: [./etcdctl, '--endpoints=http://{{.Listen "client"}}', snapshot, save, '{{.Backup}}']
  prepare:
    command:
      - ./etcdutl
      - snapshot
      - restore
      - '{{.Backup}}'
      - --name={{.Node}}
      - --data-dir={{.Dir}}/data
      - --initial-advertise-peer-urls=http://{{.Listen "peer"}}
      - --initial-cluster={{range .Peers}}{{if .Index}},{{end}}{{.Node}}=http://{{.Listen "peer"}}{{end}}
  keeps-revisions: true
rebuild: {keeps-revisions: true}
members:
  list:
    method: etcdserverpb.Cluster/MemberList
    each: members
    id: ID
    node: peerURLs.0 # a member has no name until it has joined
    learner: '{{.Answer.isLearner}}'
  add:
    method: etcdserverpb.Cluster/MemberAdd
    body: '{"peerURLs": ["http://{{.Listen "peer"}}"]}'
    answers: &change
      - {code: OK, means: ok}
      - {match: 'unhealthy cluster|not enough started members|in sync with leader|too many learner', means: fail}
  add-learner:
    method: etcdserverpb.Cluster/MemberAdd
    body: '{"peerURLs": ["http://{{.Listen "peer"}}"], "isLearner": true}'
    answers: *change
  promote: {method: etcdserverpb.Cluster/MemberPromote, body: '{"ID": "{{.ID}}"}', answers: *change}
  remove: {method: etcdserverpb.Cluster/MemberRemove, body: '{"ID": "{{.ID}}"}', answers: *change}
  # A node exits if the members have changed since its command line was made, or do not answer, and if it learns of its
  # removal while it starts.
  exits: "error validating peerURLs|member count is unequal|unmatched member|couldn't find local name|\
    has already been bootstrapped|could not retrieve cluster information|cannot fetch cluster info|\
    listener failed.*server is stopping"
  no-status-when-removed: true # the request makes etcd panic: https://github.com/etcd-io/etcd/issues/21966
transfer: {method: etcdserverpb.Maintenance/MoveLeader, body: '{"ID": "{{.ID}}"}'}
maintenance:
  defragment: {method: etcdserverpb.Maintenance/Defragment}
  compact:
    before:
      - {method: etcdserverpb.Maintenance/Status, read-only: true, keep: {revision: header.revision}}
    method: etcdserverpb.KV/Compact
    body: '{"revision": "{{.Kept "revision"}}"}'
    answers: [{code: OK, means: ok}, {match: has been compacted, means: ok}] # another node has done it
leader-line: 'became leader at term (\d+)'
expected-errors: 'etcdserver: |raft: stopped|raft proposal dropped'
