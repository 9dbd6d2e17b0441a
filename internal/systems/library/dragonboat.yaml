# The key-value store on dragonboat (node/).
name: dragonboat
ports:
  client: {number: 7080}
  raft: {number: 7070, peer: true}
data: data
vary:
  snapshot-every: [500, 20, 100]
  tick-milliseconds: [100, 30]
start:
  - "{{.Dir}}/node"
  - -id={{add .Index 1}}
  - -data={{.Dir}}/data
  - -listen={{.Listen "raft"}}
  - -client={{.Listen "client"}}
  - -snapshot-every={{.Setting "snapshot-every"}}
  - -tick-milliseconds={{.Setting "tick-milliseconds"}}
  - -others={{range .Others}}{{add .Index 1}}={{.Dial "raft"}},{{end}}
  - '{{if gt .Groups 1}}-groups={{.Groups}}{{end}}'
leader-line: ' t(\d+) became leader'
expected-errors: 'dragonboat: closed|shard not found|shard not initialized yet|shard is not ready|system is too busy|shard already closed|request aborted'
