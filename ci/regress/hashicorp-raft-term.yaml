# To reproduce it, make StableStore slow, let a follower become a candidate, and deliver a heartbeat of the old leader
# while it stores its new term. appendEntries compares the heartbeat with the old term, which is still in memory, and
# then stores that term again.
about: >-
  A node on hashicorp/raft handles heartbeats outside of its main loop. If one arrives while the node stores the term of
  its candidacy, it stores the old term again, so its term falls.
link: https://github.com/hashicorp/raft/blob/v1.7.3/raft.go
found: "in the second run, after 1 s"
by: [raft-invariants]
signs:
  - {files: verdict.json, has: term never falls}
budget: 6m
plan:
  system: hashicorp-raft
  system-version: v1.7.3
  cluster: virtual # only the hooks in the library see the term that a node stores
  seed: 1
  nodes: 3
  schedule: schedules/heartbeat-during-candidacy.yaml
  rate: 3
  min-ok: 5
  time-limit: 60s
  recovery-limit: 20s
  ready-limit: 20s
