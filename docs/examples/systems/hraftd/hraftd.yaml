# hraftd, a store on hashicorp/raft: https://github.com/otoolep/hraftd, whose README explains how to build it.
# Needs hraftd in $PATH, and root, since each node has its own address:
#
#   checker run --system docs/examples/systems/hraftd/hraftd.yaml --nodes 3
name: hraftd
files:
  - from: hraftd
ports:
  client: {number: 11000}
  peer: {number: 12000, peer: true}
one-address: true
data: data
start:
  - "{{.Dir}}/hraftd"
  - -id={{.Node}}
  - -haddr={{.Listen "client"}}
  - -raddr={{.Listen "peer"}}
  # Without -join a node begins a cluster of its own. The step below adds the others to that of the first one.
  - '{{if .Index}}-join={{.Listen "client"}}{{end}}'
  - "{{.Dir}}/data"
form:
  - for: others
    method: POST
    path: /join
    body: '{"id": "{{.Node}}", "addr": "{{.Listen "peer"}}"}'
    answers: [{status: 200, means: ok}]
client:
  program: [python3, client.py, '{{.Dial "client"}}']
  swaps: false
status:
  method: GET
  path: /status
  leader: '{{eq .Answer.me.id .Answer.leader.id}}'
