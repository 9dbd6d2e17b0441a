# The workload bank on dqlite, which is SQLite on a Raft in C. It needs Debian's package libdqlite0.
#
#   checker rules --system docs/examples/systems/dqlite/dqlite.yaml
name: dqlite
files: [{from: node.py}]
ports:
  client: {number: 9001, peer: true}
data: data
env: {LIBRAFT_TRACE: "1"} # only the trace tells that a snapshot was sent
vary:
  tick: [20, 50] # the latency of the network in milliseconds, from which dqlite derives its timeouts
  snapshot-entries: [1024, 8, 100]
start:
  - /usr/bin/python3
  - "{{.Dir}}/node.py"
  - --id={{add .Index 1}}
  - --name={{.Node}}
  - --listen={{.Listen "client"}}
  - --data={{.Dir}}/data
  - --latency={{.Setting "tick"}}
  - --snapshot-entries={{.Setting "snapshot-entries"}}
  - '{{range .Others}}{{arg}}{{.Node}}={{.Dial "client"}}{{end}}'
form: [{for: others, program: true}]
client:
  program: [/usr/bin/python3, client.py, "{{.Node}}", '{{.Dial "client"}}']
  workloads: [bank]
  registers: false
status: {program: true}
