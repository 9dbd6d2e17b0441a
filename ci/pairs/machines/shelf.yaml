# The shelf on hashicorp/raft. ../machines_test.go derives the files for dragonboat and without reads from this one.
name: shelf
install: [go, build, -o, bin/shelf, ./hashicorp]
files: [{from: bin/shelf}]
package: ./hashicorp
ports: {client: {number: 8000}, peer: {number: 8001, peer: true}}
one-address: true
data: data
vary: {traits: [none]}
start:
  - ./shelf
  - -id={{slice .Node 1}}
  - -client={{.Listen "client"}}
  - -traits={{.Setting "traits"}}
  - '{{range .Peers}}{{arg}}{{.Listen "peer"}}{{end}}'
status: {method: GET, path: /status, term: Term, leader: '{{.Answer.Leads}}'}
client:
  changes:
    add: {method: POST, path: '/add/{{path .Key}}?text=title-{{.Value}}'}
    note: {method: POST, path: '/note/{{path .Key}}?text=note-{{.Value}}'}
    discard: {method: POST, path: '/discard/{{path .Key}}'}
  reads:
    show: {method: GET, path: '/show/{{path .Key}}'}
