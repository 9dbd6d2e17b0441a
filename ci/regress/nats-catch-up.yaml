# The snapshot of a stream does not contain its messages, so n1 has to fetch them from the leader, and it appends later
# entries to its log meanwhile. switchToCandidate refuses to campaign until those entries are applied. That is
# deliberate, because a leader without the messages would lose them: see the pull requests 6056
# (https://github.com/nats-io/nats-server/pull/6056) and 7040 (https://github.com/nats-io/nats-server/pull/7040). But n1
# does not vote for n3 either, whose log is shorter than its own.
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
