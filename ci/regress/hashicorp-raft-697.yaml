about: >-
  A follower on hashicorp/raft keeps its uncommitted entries when it installs a snapshot that conflicts with them. The
  follower then rejects all entries, and receives the same snapshot again and again. When the follower is needed for a
  majority, nothing is committed any more.
link: https://github.com/hashicorp/raft/issues/697
found: "in each of two runs, 97 and 103 s, on two busy cores"
by: [quorum-serves, writes-after-healing, progress]
signs:
  - files: nodes/*/db.log # ten times in a row
    has: '(Installed remote snapshot\n(.*\n){0,3}.*failed to get previous log(.*\n){1,20}.*){10}'
budget: 5m
control: {node-env: [RAFT_TRAILING_LOGS=10240]} # the library's default: the leader has the entries, and sends no snapshot
plan:
  system: hashicorp-raft
  system-version: v1.7.3
  node-env: [RAFT_TRAILING_LOGS=2]
  seed: 1
  nodes: 3
  schedule: schedules/conflicting-snapshot.yaml
  concurrency: 30
  rate: 30
  op-timeout: 1s
  time-limit: 66s
  recovery-limit: 10s
  ready-limit: 20s
