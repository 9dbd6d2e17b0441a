# A store whose groups change. The environment variable DATABASE names the file that its nodes share.
name: shards
files:
  - from: shards.py
ports:
  client: {number: 8000}
vary:
  bug: [none, empty-replica, keeps-files, short-replay]
start: [python3, shards.py, '{{.Listen "client"}}', '{{.Setting "bug"}}']
max-value-size: 65536
groups: 2
group-by: hash
client:
  get:
    method: POST
    path: /get/{{.Group}}/{{.Key}}
    answers:
      - {status: 200, match: value, means: ok, value: value}
      - {status: 200, means: not-found}
  put: {method: POST, path: '/put/{{.Group}}/{{.Key}}', body: '{{.Value}}', answers: [{status: 200, means: ok}]}
status: {method: POST, path: /status, each: body, members: voters, leader: '{{eq .Answer.leader .Node}}'}
members:
  list: {method: POST, path: /status, each: '{{.Group}}.voters'}
  add: {method: POST, path: '/add/{{.Group}}/{{.Node}}'}
  remove: {method: POST, path: '/remove/{{.Group}}/{{.Node}}'}
transfer: {method: POST, path: '/lead/{{.Group}}/{{.Node}}'}
recreate:
  create: {method: POST, path: '/create/{{.Group}}'}
  delete: {method: POST, path: '/delete/{{.Group}}'}
