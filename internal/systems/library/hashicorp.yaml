# The key-value store on hashicorp/raft (node/).
name: hashicorp-raft
ports:
  client: {number: 7080}
  raft: {number: 7070, peer: true}
  forward: {number: 7071, peer: true}
data: data
vary:
  snapshot-every: [0, 10, 100]
  election-timeout: [1s, 200ms, 200ms, 200ms]
  append-entries: [64, 64, 4]
start:
  - "{{.Dir}}/node"
  - -id={{add .Index 1}}
  - -data={{.Dir}}/data
  - -listen={{.Listen "raft"}}
  - -client={{.Listen "client"}}
  - -forward={{.Listen "forward"}}
  - -snapshot-every={{.Setting "snapshot-every"}}
  - -election-timeout={{.Setting "election-timeout"}}
  # A node that an earlier release of Capsize has built lacks this flag.
  - '{{if ne (.Setting "append-entries") "64"}}-append-entries={{.Setting "append-entries"}}{{end}}'
  - -members={{range .Peers}}{{add .Index 1}}={{.Listen "raft"}},{{end}}
  - -others={{range .Others}}{{add .Index 1}}={{.Dial "raft"}},{{end}}
  - -forwards={{range .Others}}{{add .Index 1}}={{.Dial "forward"}},{{end}}
leader-line: 'election won: term=(\d+)'
expected-errors: 'not the leader|no leader is known|the leader does not answer|leadership lost|leadership transfer|timed out enqueuing|raft is already shutdown|answer broke off|backup is not restored'
