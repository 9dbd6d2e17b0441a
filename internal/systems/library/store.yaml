
# A node spends at most three seconds on its own preparations (store.StopLimit), and then shuts its library down.
stop: {within: 20s}

# The HTTP interface that the nodes of all libraries share (store/handler.go).
client:
  get:
    method: POST
    path: /do
    body: '{"op": "get", "key": {{json .Key}}}'
    answers:
      - {status: 200, match: '"found":false', means: not-found}
      - {status: 200, means: ok, value: value, revision: index}
      - {match: '"outcome":"definite"', means: fail}
  get-stale:
    method: GET
    path: /here?key={{query .Key}}
    answers:
      - {status: 200, match: '"found":false', means: not-found}
      - {status: 200, means: ok, value: value, revision: index}
  put:
    method: POST
    path: /do
    body: '{"op": "put", "key": {{json .Key}}, "value": "{{.Value}}"}'
    answers:
      - {status: 200, means: ok, revision: index}
      - {match: '"outcome":"definite"', means: fail}
  cas:
    method: POST
    path: /do
    body: '{"op": "cas", "key": {{json .Key}}, "expected": "{{.Expected}}", "value": "{{.Value}}"}'
    answers:
      - {status: 200, match: '"done":true', means: ok, revision: index}
      - {status: 200, match: '"found":false', means: refused}
      - {status: 200, means: refused, value: value, revision: index}
      - {match: '"outcome":"definite"', means: fail}
status:
  method: GET
  path: /status
  term: term
  last: last
  commit: commit
  snapshot: snapshot
  leader: '{{.Answer.leads}}'
state:
  method: GET
  path: /state
  at: applied
  parts: {content: content, log: log}
