# The tests add further keys of client.
name: workloads
package: .
packages: {client: ./client}
install: [go, build, -o, bin/, ., ./client]
files: [{from: bin/unchanged}]
ports:
  client: {number: 8000}
  peer: {number: 8001, peer: true}
data: data
vary:
  sync: ["true"]
start:
  - ./unchanged
  - -id={{.Index}}
  - -http={{.Listen "client"}}
  - -listen={{.Listen "peer"}}
  - -peers={{range .Peers}}{{.Dial "peer"}} {{end}}
  - -sync={{.Setting "sync"}}
status: {method: GET, path: /status, term: term, leader: "{{.Answer.leads}}", consistent: true}
client:
  program: [bin/client, '{{.Dial "client"}}']
