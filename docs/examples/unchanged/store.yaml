# One file for real processes and for virtual time:
#
#   checker run      --system docs/examples/unchanged/store.yaml
#   checker simulate --system docs/examples/unchanged/store.yaml
name: unchanged
package: . # checker simulate builds this instead of the next two keys
install: [go, build, -o, store, .]
files: [{from: store}]
ports:
  client: {number: 8000}
  peer: {number: 8001, peer: true}
data: data
vary:
  sync: ["true"] # --settings sync=false adds a bug, which a power failure shows
start:
  - ./store
  - -id={{.Index}}
  - -http={{.Listen "client"}}
  - -listen={{.Listen "peer"}}
  - -peers={{range .Peers}}{{.Dial "peer"}} {{end}}
  - -sync={{.Setting "sync"}}
client:
  get:
    method: GET
    path: /kv/{{path .Key}}
    answers:
      - {status: 200, match: ^$, means: not-found}
      - {status: 200, means: ok, value: body}
      - {status: 503, means: not-leader}
      - {status: 504, means: fail}
  put:
    method: PUT
    path: /kv/{{path .Key}}?value={{query .Value}}
    answers:
      - {status: 200, means: ok}
      - {status: 503, means: not-leader}
      - {status: 504, means: unknown}
status: {method: GET, path: /status, term: term, leader: "{{.Answer.leads}}", consistent: true}
state: {method: GET, path: /state, at: applied, parts: {values: values}}
leader-line: 'leader of term (\d+)'
