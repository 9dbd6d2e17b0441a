# A store in Python that works without a majority: see node.py.
#
#   checker run --system docs/examples/bully/bully.yaml --rate 200
name: bully
files:
  - from: node.py
ports:
  client: {number: 8000}
  peer: {number: 8001, peer: true}
start:
  - /usr/bin/python3
  - "{{.Dir}}/node.py"
  - --name={{.Node}}
  - --client={{.Listen "client"}}
  - --peer={{.Listen "peer"}}
  - --peers={{range $i, $p := .Others}}{{if $i}},{{end}}{{$p.Node}}={{$p.Dial "peer"}}{{end}}
client:
  get:
    method: GET
    path: /kv/{{path .Key}}
    answers:
      - {status: 200, means: ok, value: body}
      - {status: 404, means: not-found}
      - {status: 503, means: fail}
      - {status: 504, means: unknown} # the leader has not answered a forwarded request
  put:
    method: PUT
    path: /kv/{{path .Key}}
    body: "{{.Value}}"
    answers:
      - {status: 200, means: ok}
      - {status: 503, means: fail}
      - {status: 504, means: unknown}
  cas:
    method: POST
    path: /kv/{{path .Key}}
    body: '{"expected": "{{.Expected}}", "value": "{{.Value}}"}'
    answers:
      - {status: 200, means: ok}
      - {status: 409, match: "^$", means: refused}
      - {status: 409, means: refused, value: body}
      - {status: 503, means: fail}
      - {status: 504, means: unknown}
stop:
  signal: INT
status: # a command on the node; a request would work here too
  command:
    - /bin/bash
    - -c
    - exec 3<>/dev/tcp/{{host (.Listen "client")}}/{{port (.Listen "client")}} && printf "GET /leader HTTP/1.0\r\n\r\n" >&3 && tail -n 1 <&3
  leader: '{{eq .Answer.leader .Node}}'
expected-errors: '^50[34] '
