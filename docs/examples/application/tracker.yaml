# An application that is no key-value store: see docs/application.md.
name: tracker
install: [go, build, -o, bin/tracker, .]
files: [{from: bin/tracker}]
package: .
ports: {client: {number: 8000}, peer: {number: 8001, peer: true}}
one-address: true
data: data
vary: {snapshot-entries: [50, 8192]}
start:
  - ./tracker
  - -name={{.Node}}
  - -client={{.Listen "client"}}
  - -peer={{.Listen "peer"}}
  - -snapshot-entries={{.Setting "snapshot-entries"}}
  - '{{range .Peers}}{{arg}}{{.Node}}={{.Listen "peer"}}{{end}}'
status: {method: GET, path: /status, term: term, leader: '{{eq .Answer.state "Leader"}}'}
client:
  changes:
    open: {method: POST, path: '/open/{{path .Key}}?value=title-{{query .Value}}', keep: {id: result}}
    close: {method: POST, path: '/close/{{path .Key}}?value={{query (.Kept "id")}}'}
    assign: {method: POST, path: '/assign/{{path .Key}}?value=user-{{query .Value}}'}
  reads:
    project: {method: GET, path: '/project/{{path .Key}}'}
  lock: {fencing: true}
  operations:
    plain-lock:
      acquire:
        method: POST
        path: /lock/{{path .Key}}?value={{query .Value}}
        answers:
          - {status: 200, means: ok, value: result}
          - &held {status: 409, means: refused}
          - &follower {status: 421, means: not-leader}
          - &open {status: 503, means: unknown}
      release:
        method: POST
        path: /unlock/{{path .Key}}?value={{query .Value}}
        answers: [{status: 200, means: ok}, *held, *follower, *open]
