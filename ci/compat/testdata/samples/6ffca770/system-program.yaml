# A store that speaks its own protocol, tested through a client program in Python:
#
#   checker run --system docs/examples/lines/lines.yaml
name: lines
files:
  - from: node.py
ports:
  client: {number: 7000}
data: data
start:
  - /usr/bin/python3
  - "{{.Dir}}/node.py"
  - --name={{.Node}}
  - --listen={{.Listen "client"}}
  - --data={{.Dir}}/data
  - --nodes
  - '{{range .Peers}}{{arg}}{{.Node}}={{.Dial "client"}}{{end}}'
client:
  program: [python3, client.py, '{{.Dial "client"}}']
