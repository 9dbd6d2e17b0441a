# PySyncObj, a Raft library: https://github.com/bakwc/PySyncObj, Debian's package python3-pysyncobj. node.py beside this
# file is a small store on it. Needs root, since each node has its own address.
#
#   checker run --system docs/examples/systems/pysyncobj/pysyncobj.yaml --nodes 3 \
#     --schedule docs/examples/systems/pysyncobj/restarts.yaml
name: pysyncobj
files:
  - from: node.py
ports:
  client: {number: 8000}
  peer: {number: 8001, peer: true}
one-address: true # a node is known to its peers by the address that it binds
data: data
start:
  - /usr/bin/python3
  - "{{.Dir}}/node.py"
  - '{{.Listen "client"}}'
  - '{{.Listen "peer"}}'
  - "{{.Dir}}/data"
  - '{{range .Others}}{{arg}}{{.Listen "peer"}}{{end}}'
client:
  get:
    method: GET
    path: /{{path .Key}}
    answers:
      - {status: 200, means: ok, value: body}
      - {status: 404, means: not-found}
      - {status: 503, means: fail} # a read has no effect
  put:
    method: PUT
    path: /{{path .Key}}
    body: "{{.Value}}"
    answers:
      - {status: 200, means: ok}
  cas:
    method: PUT
    path: /{{path .Key}}?expected={{query .Expected}}
    body: "{{.Value}}"
    answers:
      - {status: 200, means: ok}
      - {status: 409, means: refused} # the answer may be empty: the key had no value
status:
  method: GET
  path: /status
  term: term
  leader: "{{.Answer.leads}}"
