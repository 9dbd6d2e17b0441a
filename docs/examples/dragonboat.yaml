# The node of the built-in system dragonboat, unchanged in virtual time:
#
#   checker simulate --system docs/examples/dragonboat.yaml
name: dragonboat-program
package: ../../systems/dragonboat/node
ports:
  client: {number: 7080}
  raft: {number: 7070, peer: true}
data: data
start:
  - ./node
  - -id={{add .Index 1}}
  - -data={{.Dir}}/data
  - -listen={{.Listen "raft"}}
  - -client={{.Listen "client"}}
  - -snapshot-every=100
  - -tick-milliseconds=100
  - -others={{range .Others}}{{add .Index 1}}={{.Dial "raft"}},{{end}}
client:
  get:
    method: POST
    path: /do
    body: '{"op": "get", "key": {{json .Key}}}'
    answers:
      - {status: 200, match: '"found":false', means: not-found}
      - {status: 200, means: ok, value: value, revision: index}
      - {match: '"outcome":"definite"', means: fail}
  put:
    method: POST
    path: /do
    body: '{"op": "put", "key": {{json .Key}}, "value": "{{.Value}}"}'
    answers:
      - {status: 200, means: ok, revision: index}
      - {match: '"outcome":"definite"', means: fail}
status: {method: GET, path: /status, term: term, leader: '{{.Answer.leads}}'}
state: {method: GET, path: /state, at: applied, parts: {content: content, log: log}}
leader-line: ' t(\d+) became leader'
expected-errors: 'dragonboat: closed|shard not found|shard not initialized yet|shard is not ready|system is too busy|shard already closed|request aborted'
