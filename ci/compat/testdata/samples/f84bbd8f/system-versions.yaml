# etcd through its HTTP gateway, as a store that can swap only by version. A swap reads the key first, and then writes
# on the condition that its mod_revision has not changed. The file also has a fault and a check of its own.
#
#   checker explore --system docs/examples/etcd-versions.yaml
#
# etcd advertises one address to all peers, so on one machine each node runs in its own network namespace.
# That takes root, a kernel with user namespaces, or --cluster docker.
name: etcd-versions
files:
  - from: etcd # a program in $PATH
ports:
  client: {number: 2379}
  peer: {number: 2380, peer: true}
one-address: true
data: data
start:
  - ./etcd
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
    answers:
      - {status: 200, match: '"kvs"', means: ok, value: kvs.0.value | base64, revision: kvs.0.mod_revision}
      - {status: 200, means: not-found}
  put:
    method: POST
    path: /v3/kv/put
    body: '{"key": "{{base64 .Key}}", "value": "{{base64 .Value}}"}'
    answers:
      - {status: 200, means: ok, revision: header.revision}
      - &overloaded {match: too many requests, means: fail}
  cas:
    before:
      - method: POST
        path: /v3/kv/range
        body: '{"key": "{{base64 .Key}}"}'
        read-only: true
        keep: {version: kvs.0.mod_revision}
        answers:
          - {status: 200, if: '{{eq (index .Answer.kvs 0).value (base64 .Expected)}}', means: ok}
          - {status: 200, means: refused, value: kvs.0.value | base64, revision: kvs.0.mod_revision}
          - {match: 'etcdserver: ', means: fail} # the swap itself has not been sent
    method: POST
    path: /v3/kv/txn
    body: >-
      {"compare": [{"target": "MOD", "result": "EQUAL", "key": "{{base64 .Key}}", "mod_revision": {{.Kept "version"}}}],
       "success": [{"request_put": {"key": "{{base64 .Key}}", "value": "{{base64 .Value}}"}}]}
    answers:
      - {status: 200, match: '"succeeded":true', means: ok, revision: header.revision}
      - {status: 200, means: refused} # no value is written twice, so another version has another value
      - *overloaded
status:
  method: POST
  path: /v3/maintenance/status
  body: '{}'
  term: raftTerm
  applied-term: true
  leader: '{{eq .Answer.leader .Answer.header.member_id}}'
maintenance:
  compact:
    before:
      - {method: POST, path: /v3/maintenance/status, body: '{}', read-only: true, keep: {revision: header.revision}}
    method: POST
    path: /v3/kv/compaction
    body: '{"revision": "{{.Kept "revision"}}"}'
    answers: [{status: 200, means: ok}, {match: has been compacted, means: ok}] # another node has done it
faults:
  no-space: # while a member has this alarm, the whole cluster refuses writes
    inject:
      before:
        - &member {method: POST, path: /v3/maintenance/status, body: '{}', read-only: true, keep: {id: header.member_id}}
      method: POST
      path: /v3/maintenance/alarm
      body: '{"action": "ACTIVATE", "memberID": "{{.Kept "id"}}", "alarm": "NOSPACE"}'
    heal:
      before: [*member]
      method: POST
      path: /v3/maintenance/alarm
      body: '{"action": "DEACTIVATE", "memberID": "{{.Kept "id"}}", "alarm": "NOSPACE"}'
checks:
  no-corruption-alarm: # grep exits with 1 if it finds nothing, and with 2 after an error
    command: [sh, -c, 'grep -h "alarm raised.*CORRUPT" "$0"/nodes/*/db.log; test $? -lt 2']
leader-line: 'became leader at term (\d+)'
expected-errors: 'etcdserver: |raft: stopped|raft proposal dropped|the client connection is closing'
