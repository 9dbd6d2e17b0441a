about: >-
  A candidate on hashicorp/raft that receives a late TimeoutNow and then a heartbeat records the leader, but stays a
  candidate. No timeout clears that leader, so it rejects all pre-votes, and a quorum that needs it elects nobody.
link: https://github.com/hashicorp/raft/blob/v1.7.3/raft.go
found: "in the first run; of about 900 seeds that were tried, only this one shows it"
by: [quorum-serves, progress, writes-after-healing]
signs:
  - {files: nodes/*/db.log, has: '(since we have a leader(.*\n){1,40}.*Election timeout reached(.*\n){1,40}.*){5}'}
budget: 10m
plan:
  system: hashicorp-raft
  system-version: v1.7.3
  cluster: virtual # the order of the late messages is seldom the right one, so it takes many runs
  settings: [election-timeout=200ms]
  seed: 2154 # it shows the bug; after a change of the simulator, later seeds are tried
  nodes: 3
  link-delay: 2ms
  nemesis: [none]
  probe-faults: [partition, transfer]
  time-limit: 1s
  serve-within: 10s
  recovery-limit: 10s
  ready-limit: 10s
