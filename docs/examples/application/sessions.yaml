# A counter whose sessions remove duplicate requests: see docs/models.md.
name: sessions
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
model: sessions.star
client:
  changes:
    login: {method: POST, path: '/login/{{path .Key}}?value={{query .Value}}'}
    add: {method: POST, path: '/add/{{path .Key}}?value={{query (.Kept "session")}}-{{query (.Kept "sequence")}}'}
    logout: {method: POST, path: '/logout/{{path .Key}}?value={{query (.Kept "session")}}'}
  reads:
    total: {method: GET, path: '/total/{{path .Key}}'}
