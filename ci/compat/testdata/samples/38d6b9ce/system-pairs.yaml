# An application with pairs, whose file states what it promises.
name: board
install: [go, build, -o, bin/board, ./board]
files: [{from: bin/board}]
package: ./board
ports: {client: {number: 8000}, peer: {number: 8001, peer: true}}
one-address: true
data: data
local-fields: [Sent]
vary:
  habit: [none, expires-2s, expires-20s, consumes, latest, first-page, evicts, fixed-keys, needs-title, accepts]
  error-status: [503, 200, 409, 421]
  hasty: [none]
start:
  - ./board
  - -id={{slice .Node 1}}
  - -client={{.Listen "client"}}
  - -habit={{.Setting "habit"}}
  - -error-status={{.Setting "error-status"}}
  - -hasty={{.Setting "hasty"}}
  - '{{range .Peers}}{{arg}}{{.Listen "peer"}}{{end}}'
status: {method: GET, path: /status, leader: '{{.Answer.leads}}'}
client:
  changes:
    clear: {method: POST, path: /clear/all}
    post: {method: POST, path: '/post/{{path .Key}}?text=post-{{query .Value}}', shown-by: none}
    title: {method: POST, path: '/title/{{path .Key}}?text=title-{{query .Value}}', shown-by: topic}
  reads:
    posts: {method: GET, path: '/posts/{{path .Key}}'}
    topic: {method: GET, path: '/title/{{path .Key}}', fresh: true}
