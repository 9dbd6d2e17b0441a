# A correct application. Each test draws one of its habits, and ci/false-alarms demands that none is accused. The bugs,
# and the habits that can leave a run undecided, are only in ../board_test.go.
name: board
install: [go, build, -o, bin/board, .]
files: [{from: bin/board}]
package: .
ports: {client: {number: 8000, peer: true}, peer: {number: 8001, peer: true}}
one-address: true
data: data
vary:
  habit: [
    none, expires-2s, expires-20s, consumes, latest, first-page, evicts, fixed-keys, needs-title, accepts, sweeps,
    evicts-oldest, evicts-unused, quota, caches, forwards, leader-reads, soft-deletes, hashes,
  ]
  error-status: [503, 409, 421]
  view: [list]
  bug: [none]
  bug-table: [post]
start:
  - ./board
  - -id={{slice .Node 1}}
  - -habit={{.Setting "habit"}}
  - -error-status={{.Setting "error-status"}}
  - -view={{.Setting "view"}}
  - -bug={{.Setting "bug"}}
  - -bug-table={{.Setting "bug-table"}}
  - '{{range .Peers}}{{arg}}{{.Listen "peer"}}={{.Listen "client"}}{{end}}'
status: {method: GET, path: /status, leader: '{{.Answer.leads}}'}
client:
  changes:
    clear: {method: POST, path: /clear}
    post: {method: POST, path: '/post/{{path .Key}}?text=post-{{query .Value}}'}
    title: {method: POST, path: '/title/{{path .Key}}?text=title-{{query .Value}}'}
  reads:
    posts: {method: GET, path: '/post/{{path .Key}}'}
    topic: {method: GET, path: '/title/{{path .Key}}'}
