# A lock with a lease and fencing tokens: see docs/models.md.
name: lease
install: [go, build, -o, bin/tracker, .]
files: [{from: bin/tracker}]
package: .
ports: {client: {number: 8000}, peer: {number: 8001, peer: true}}
one-address: true
data: data
start:
  - ./tracker
  - -service
  - -name={{.Node}}
  - -client={{.Listen "client"}}
  - -peer={{.Listen "peer"}}
  - '{{range .Peers}}{{arg}}{{.Node}}={{.Listen "peer"}}{{end}}'
status: {method: GET, path: /status, term: term, leader: '{{eq .Answer.state "Leader"}}'}
model: lease.star
client:
  changes:
    acquire: {method: POST, path: '/acquire/{{path .Key}}'}
    renew: {method: POST, path: '/renew/{{path .Key}}?value={{query (.Kept "token")}}'}
    release: {method: POST, path: '/release/{{path .Key}}?value={{query (.Kept "token")}}'}
