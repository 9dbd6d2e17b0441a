# A store that does not serve for a while after a restart: see node.py.
name: stalls
files:
  - from: node.py
ports:
  client: {number: 8000}
data: data
start: [/usr/bin/python3, "{{.Dir}}/node.py", "{{.Dir}}/data", '{{.Listen "client"}}']
client:
  get:
    method: GET
    path: /{{path .Key}}
    answers:
      - {status: 200, means: ok, value: body}
      - {status: 404, means: not-found}
      - {status: 503, means: fail}
  put:
    method: PUT
    path: /{{path .Key}}
    body: "{{.Value}}"
    answers:
      - {status: 200, means: ok}
      - {status: 503, means: fail}
