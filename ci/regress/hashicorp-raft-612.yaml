about: >-
  A leader on hashicorp/raft since 1.5.0 may never send another entry to a follower that once could not save one. The
  follower still gets heartbeats. When it is needed for a majority, nothing is committed any more.
link: https://github.com/hashicorp/raft/issues/612
found: "in the first run, 140 s, on two busy cores"
by: [quorum-serves, writes-after-healing, progress, liveness]
signs:
  - {files: goroutines.txt, has: 'netPipeline\)\.AppendEntries'}
budget: 5m
control: {system-version: v1.4.0}
plan:
  system: hashicorp-raft
  system-version: v1.7.3
  seed: 1
  nodes: 3
  schedule: schedules/failing-follower.yaml
  concurrency: 20
  rate: 0
  time-limit: 47s
  recovery-limit: 30s # n3 of the control has to catch up with 36 s of writes
  ready-limit: 20s
