about: >-
  A server that was removed from a stream answers its leader before it has learned of that. The leader takes it for a
  new peer, and adds it to the Raft group again, whose quorum then counts a server without a replica.
link: https://github.com/nats-io/nats-server/pull/8258
found: "in each of two runs"
by: [membership]
signs:
  - {files: history.jsonl, has: 'after the last change, but'}
budget: 10m
control: {system-version: v2.12.10}
plan:
  system: nats
  system-version: v2.12.9
  seed: 1
  nodes: 4
  groups: 2
  schedule: schedules/move-while-paused.yaml
  rate: 50
  time-limit: 48s
  recovery-limit: 30s
