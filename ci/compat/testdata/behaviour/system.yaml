# Each test writes its own start.sh, which gets the data directory and the address, and may append further keys.
name: habits
files: [{from: store.py}, {from: start.sh}]
start: [./start.sh, '{{.Dir}}/data', '{{.Listen "client"}}']
ports: {client: {number: 8000}}
data: data
client:
  get:
    method: GET
    path: /{{path .Key}}
    answers: [{status: 200, means: ok, value: body}, {status: 404, means: not-found}]
  put: {method: PUT, path: '/{{path .Key}}?{{.Value}}', answers: [{status: 204, means: ok}]}
