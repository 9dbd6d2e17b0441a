# hraftd, a store on hashicorp/raft: https://github.com/otoolep/hraftd, whose README explains how to build it.
# Needs hraftd in $PATH, and root, since each node has its own address:
#
#   checker rules --system docs/examples/systems/hraftd/hraftd.yaml
#
# For checker simulate, add the key package with the directory of its source.
name: hraftd
files:
  - from: hraftd
packages: {client: ./client}
install: [go, build, -o, bin/client, ./client]
ports:
  client: {number: 11000}
  peer: {number: 12000, peer: true}
one-address: true
data: data
start:
  - "{{.Dir}}/hraftd"
  - -id={{.Node}}-{{.Incarnation}}
  - -haddr={{.Listen "client"}}
  - -raddr={{.Listen "peer"}}
  # Without -join a node begins a cluster of its own. With its own address it waits until the leader adds it.
  - '{{if or .Index .Joins}}-join={{.Listen "client"}}{{end}}'
  - "{{.Dir}}/data"
form:
  - for: others
    <<: &join
      method: POST
      path: /join
      body: '{"id": "{{.Node}}-{{.Incarnation}}", "addr": "{{.Listen "peer"}}"}'
      answers: [{status: 200, means: ok}]
client:
  program: [bin/client, '{{.Dial "client"}}']
  swaps: false
status:
  method: GET
  path: /status
  leader: '{{eq .Answer.me.address .Answer.leader.address}}'
members:
  list: {method: GET, path: /status, match: '"id":"([^"]+)","address":"([^"]+)"', id: $1, node: $2}
  replace: *join # hraftd cannot remove a member, but a new one replaces the one with the same address
