name: strict
package: .
build-flags: [-tags=strict, "-ldflags=-X 'main.release=1.0 beta'"]
files: [{from: strict}, {from: config.json, template: true}]
ports:
  client: {number: 8000, peer: true, tls: true}
  unused: {number: 8001, peer: true}
peers-by-name: true
vary: {bugs: [none]}
start: [./strict, config.json]
ready: {method: GET, path: /ready}
serve-within: none
client:
  headers: {X-Operation: put}
  get:
    method: POST
    path: /
    headers: {X-Operation: get, X-Key: "{{.Key}}"}
    answers: [{status: 200, match: ^$, means: not-found}, {status: 200, means: ok, value: body}]
  put:
    method: POST
    path: /
    headers: {X-Key: "{{.Key}}"}
    body: "{{.Value}}"
    answers: [{status: 200, means: ok}]
