about: >-
  A replica of a stream takes entries of the log before it has fetched the messages of its snapshot, and does not campaign
  until it has them. If the leader fails meanwhile and the third replica has a shorter log, the two elect nobody.
link: https://github.com/nats-io/nats-server/blob/v2.15.3/server/raft.go
found: "in the second run"
by: [quorum-serves]
signs:
  - {files: nodes/*/db.log, has: 'catchup aborted, no leader'}
budget: 15m
plan:
  system: nats
  system-version: v2.15.3
  node-env: [NATS_SYNC_INTERVAL=always, NATS_DEBUG=true] # the schedule waits for a debugging line
  seed: 1
  nodes: 3
  schedule: schedules/interrupted-catch-up.yaml
  rate: 20
  time-limit: 85s
  recovery-limit: 30s
  ready-limit: 20s
