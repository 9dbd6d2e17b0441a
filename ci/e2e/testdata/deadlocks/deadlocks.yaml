# A store on one node that deadlocks after a pause: see main.go.
name: deadlocks
files:
  - from: deadlocks
ports:
  client: {number: 8000}
start: ["{{.Dir}}/deadlocks", '{{.Listen "client"}}']
client:
  get:
    method: GET
    path: /kv/{{path .Key}}
    answers:
      - {status: 200, means: ok, value: body}
      - {status: 404, means: not-found}
  put:
    method: PUT
    path: /kv/{{path .Key}}
    body: "{{.Value}}"
    answers:
      - {status: 200, means: ok}
