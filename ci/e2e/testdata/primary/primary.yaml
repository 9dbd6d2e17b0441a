# The tests append image, or files and start.
name: primary
ports:
  client: {number: 8080}
  peer: {number: 8090, peer: true}
peers-by-name: true
data: data
serve-within: none
client:
  get:
    method: GET
    path: /{{path .Key}}
    answers:
      - {status: 200, means: ok, value: body}
      - {status: 404, means: not-found}
  put:
    method: PUT
    path: /{{path .Key}}
    body: "{{.Value}}"
    answers:
      - {status: 200, means: ok}
