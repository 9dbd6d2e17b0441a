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
  - --logger=zap
  - --log-outputs=stderr
  - '{{if .Survivor}}--force-new-cluster{{end}}'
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
  delete:
    method: POST
    path: /v3/kv/deleterange
    body: '{"key": "{{base64 .Key}}"}'
    answers:
      - {status: 200, match: '"deleted"', means: ok, revision: header.revision}
      - {status: 200, means: not-found}
      - {match: too many requests, means: fail}
  watch:
    method: POST
    path: /v3/watch
    body: >-
      {"create_request": {"key": "{{base64 .Key}}", "range_end": "{{base64 .End}}", "start_revision": {{.From}},
                          "progress_notify": true}}
    answers:
      - {match: '"compact_revision"', means: compacted, revision: result.compact_revision}
      - {match: '"canceled"|"error"', means: fail}
      - {status: 200, match: '"created"', means: ok}
      # The header of a message with events has the revision of the store, whose events may still follow.
      - {status: 200, match: '"events"', means: ok, value: result.events}
      - {status: 200, means: ok, revision: result.header.revision}
    change:
      key: kv.key | base64
      value: kv.value | base64
      revision: kv.mod_revision
      deleted: '{{eq .Change.type "DELETE"}}'
status:
  method: POST
  path: /v3/maintenance/status
  body: '{}'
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
    method: POST
    path: /v3/cluster/member/list
    body: '{}'
    each: members
    id: ID
    node: peerURLs.0 # a member has no name until it has joined
    learner: '{{.Answer.isLearner}}'
  add:
    method: POST
    path: /v3/cluster/member/add
    body: '{"peerURLs": ["http://{{.Listen "peer"}}"]}'
    answers: &change
      - {status: 200, means: ok}
      - {match: 'unhealthy cluster|not enough started members|in sync with leader|too many learner', means: fail}
  add-learner:
    method: POST
    path: /v3/cluster/member/add
    body: '{"peerURLs": ["http://{{.Listen "peer"}}"], "isLearner": true}'
    answers: *change
  promote: {method: POST, path: /v3/cluster/member/promote, body: '{"ID": "{{.ID}}"}', answers: *change}
  remove: {method: POST, path: /v3/cluster/member/remove, body: '{"ID": "{{.ID}}"}', answers: *change}
  # A node exits if the members have changed since its command line was made, or do not answer, and if it learns of its
  # removal while it starts.
  exits: "error validating peerURLs|member count is unequal|unmatched member|couldn't find local name|\
    has already been bootstrapped|could not retrieve cluster information|cannot fetch cluster info|\
    listener failed.*server is stopping"
  no-status-when-removed: true # the request makes etcd panic: https://github.com/etcd-io/etcd/issues/21966
transfer: {method: POST, path: /v3/maintenance/transfer-leadership, body: '{"targetID": "{{.ID}}"}'}
maintenance:
  defragment: {method: POST, path: /v3/maintenance/defragment, body: '{}'}
  compact:
    before:
      - {method: POST, path: /v3/maintenance/status, body: '{}', read-only: true, keep: {revision: header.revision}}
    method: POST
    path: /v3/kv/compaction
    body: '{"revision": "{{.Kept "revision"}}"}'
    answers: [{status: 200, means: ok}, {match: has been compacted, means: ok}] # another node has done it
releases: # --upgrade-to next
  next: {files: [{from: etcd-next, to: etcd}]}
leader-line: 'became leader at term (\d+)'
expected-errors: 'etcdserver: |raft: stopped|raft proposal dropped|the client connection is closing'
