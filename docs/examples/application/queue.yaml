# A queue with acknowledgements: see docs/models.md.
name: queue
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
model: queue.star
client:
  changes:
    enqueue: {method: POST, path: '/enqueue/{{path .Key}}?value={{query .Value}}'}
    dequeue: {method: POST, path: '/dequeue/{{path .Key}}'}
    ack: {method: POST, path: '/ack/{{path .Key}}?value={{query (.Kept "message")}}'}
    nack: {method: POST, path: '/nack/{{path .Key}}?value={{query (.Kept "message")}}'}
