name: sealed
package: .
files: [{from: sealed}]
ports: {client: {number: 8000}}
data: data
vary: {leak: ["false"], delay: [0s]}
start:
  - ./sealed
  - -listen={{.Listen "client"}}
  - -create={{not .Restart}}
  - -leak={{.Setting "leak"}}
  - -delay={{.Setting "delay"}}
ready-limit: 90s
admin-timeout: 50s
form:
  - {method: POST, path: /init, keep: {unseal-key: keys.0 | secret, token: token | secret}}
after-restart:
  - {method: POST, path: /unseal, body: '{{.Kept "unseal-key"}}'}
stop: {before: [{method: POST, path: /drain}], signal: TERM}
client:
  headers: {X-Token: '{{.Kept "token"}}'}
  get:
    method: GET
    path: /kv/{{path .Key}}
    answers: [{status: 200, means: ok, value: value}, {status: 404, means: not-found}]
  put:
    method: PUT
    path: /kv/{{path .Key}}
    body: '{{.Value}}'
    answers: [{status: 200, means: ok}, {status: 503, means: fail}]
  cas:
    before:
      - method: GET
        path: /kv/{{path .Key}}
        keep: {version: version}
        answers:
          - {status: 200, if: '{{eq .Answer.value .Expected}}', means: ok}
          - {status: 200, means: refused, value: value}
          - {status: 404, means: refused}
    method: PUT
    path: /kv/{{path .Key}}?version={{.Kept "version"}}
    body: '{{.Value}}'
    answers: [{status: 200, means: ok}, {status: 412, means: refused}, {status: 503, means: fail}]
maintenance:
  compact: {method: POST, path: /compact}
faults:
  read-only:
    inject: {method: PUT, path: /read-only, body: "true"}
    heal: {method: PUT, path: /read-only, body: "false"}
checks:
  audit: {command: [./sealed, audit]}
