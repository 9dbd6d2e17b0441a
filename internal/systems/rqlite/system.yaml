# rqlite, SQLite over Raft (https://rqlite.io/docs/), in the format of --system-file.
name: rqlite
ports:
  client: {number: 4001}
  raft: {number: 4002, peer: true}
one-address: true
data: data
vary:
  snapshot-entries: [8192, 10, 200]
  snapshot-interval: ["", 500ms] # the default differs between releases
start:
  - "{{.Dir}}/rqlited"
  - -node-id={{.Node}}
  - -http-addr={{.Listen "client"}}
  - -raft-addr={{.Listen "raft"}}
  - -bootstrap-expect={{len .Peers}}
  - -join={{range .Peers}}{{if .Index}},{{end}}{{.Listen "raft"}}{{end}}
  - -raft-snap={{.Setting "snapshot-entries"}}
  - '{{with .Setting "snapshot-interval"}}-raft-snap-int={{.}}{{end}}'
  - -raft-log-level=INFO
  - "{{.Dir}}/data"
client:
  headers: {Content-Type: application/json}
  # The first write creates the table. A revision is the number of the last write, counted over all keys.
  get:
    method: POST
    path: /db/query?level=strong
    body: '[["SELECT value, revision FROM kv WHERE key = ?", {{json .Key}}]]'
    answers: &read
      - {status: 200, match: '"values"', means: ok, value: results.0.values.0.0, revision: results.0.values.0.1}
      - {status: 200, match: '"columns"|no such table', means: not-found}
      - {means: fail} # definite, since a read has no effects
  get-stale:
    method: POST
    path: /db/query?level=none
    body: '[["SELECT value, revision FROM kv WHERE key = ?", {{json .Key}}]]'
    answers: *read
  put:
    method: POST
    path: /db/request?transaction
    body: |-
      [["CREATE TABLE IF NOT EXISTS kv (key TEXT PRIMARY KEY, value INTEGER, revision INTEGER UNIQUE)"],
       ["INSERT INTO kv VALUES (?, ?, (SELECT 1 + coalesce(max(revision), 0) FROM kv)) ON CONFLICT (key) DO UPDATE SET value = excluded.value, revision = excluded.revision", {{json .Key}}, {{.Value}}],
       ["SELECT revision FROM kv WHERE key = ?", {{json .Key}}]]
    answers:
      - {status: 200, match: '"values"', means: ok, revision: results.2.values.0.0}
      # The node knew no leader or could not reach it, or the former leader rejected the request without
      # proposing it. Other errors, such as "leadership lost", are indeterminate.
      - &refused {match: 'leader not found|store not (ready|open)"|: not leader"|: pool get: dial ', means: fail}
      - &lost {means: unknown}
  cas:
    method: POST
    path: /db/request?transaction
    body: |-
      [["UPDATE kv SET value = ?, revision = (SELECT 1 + max(revision) FROM kv) WHERE key = ? AND value = ?", {{.Value}}, {{json .Key}}, {{.Expected}}],
       ["SELECT value, revision FROM kv WHERE key = ?", {{json .Key}}]]
    answers:
      - {status: 200, match: '"rows_affected":1.*"values"', means: ok, revision: results.1.values.0.1}
      - {status: 200, match: '"values"', means: refused, value: results.1.values.0.0, revision: results.1.values.0.1}
      - {status: 200, match: '"columns"', means: refused}
      - *refused
      - *lost
status:
  method: GET
  path: /status
  term: store.raft.term
  leader: '{{eq .Answer.store.raft.state "Leader"}}'
state:
  method: POST
  path: /db/query?level=none
  body: '[["SELECT max(revision), count(*), sum(value * revision % 1000003) FROM kv"]]'
  at: results.0.values.0.0
  parts: {keys: results.0.values.0.1, values: results.0.values.0.2}
leader-line: 'election won: term=(\d+)'
expected-errors: 'leader not found|not leader|leadership|timed out enqueuing|raft is already shutdown|store not (open|ready)|node failed to process'
