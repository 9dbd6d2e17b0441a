# A server that trusts only your own certificate authority. docs/system-file.md shows how to make ca.crt and
# authority.pem, which must lie beside this file.
name: raft-with-tls
files: [{from: node.py}, {from: ../raft/raft.py}, {from: ca.crt}]
ports:
  client: {number: 8000, tls: true}
  peer: {number: 8001, peer: true, tls: true}
authority: secret(file:authority.pem)
data: data
env: {CERT: '{{.TLS.Cert}}', KEY: '{{.TLS.Key}}'}
start:
  - /usr/bin/python3
  - node.py
  - --name={{.Node}}
  - --data={{.Dir}}/data
  - --client={{.Listen "client"}}
  - --peer={{.Listen "peer"}}
  - --peers={{range .Others}}{{.Node}}={{.Dial "peer"}} {{end}}
client:
  get:
    method: GET
    path: /kv/{{path .Key}}
    answers:
      - {status: 200, means: ok, value: value}
      - {status: 404, means: not-found}
      - {status: 503, means: not-leader}
      - {status: 504, means: fail}
  put:
    method: PUT
    path: /kv/{{path .Key}}
    body: "{{.Value}}"
    answers:
      - {status: 200, means: ok}
      - {status: 503, means: not-leader}
      - {status: 504, means: unknown}
