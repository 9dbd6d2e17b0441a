# The key-value store on go.etcd.io/raft (node/).
name: etcd-raft
ports:
  client: {number: 7080}
  raft: {number: 7070, peer: true}
data: data
trace: trace.jsonl
vary:
  snapshot-every: [500, 10, 100, 100000]
  message-bytes: [1048576, 1048576, 256]
start:
  - "{{.Dir}}/node"
  - -id={{add .Index 1}}
  - -data={{.Dir}}/data
  - -listen={{.Listen "raft"}}
  - -name={{.Node}}
  - -trace={{.Dir}}/trace.jsonl
  - -client={{.Listen "client"}}
  - -snapshot-every={{.Setting "snapshot-every"}}
  # A node that an earlier release of Capsize has built lacks this flag.
  - '{{if ne (.Setting "message-bytes") "1048576"}}-message-bytes={{.Setting "message-bytes"}}{{end}}'
  - -others={{range .Others}}{{add .Index 1}}={{.Dial "raft"}},{{end}}
leader-line: 'became leader at term (\d+)'
expected-errors: 'no leader is known|the leader changed|raft proposal dropped|raft: stopped|no quorum answered'
