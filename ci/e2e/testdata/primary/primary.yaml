name: primary
image: primary:latest
args:
  - --listen={{.Listen "client"}}
  - --peer={{.Listen "peer"}}
  - --data={{.Dir}}/data
  - '{{if .Index}}--first={{(index .Peers 0).Dial "peer"}}{{end}}'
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
