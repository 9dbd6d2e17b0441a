about: >-
  A leader on hashicorp/raft that receives the first heartbeat of its successor adopts the new term, but still appends
  the next command, with this term. If the log of the successor has another entry there, both have the same index and
  term, so the nodes apply different commands and never notice it.
link: https://github.com/hashicorp/raft/issues/695
found: "in each of four runs, 80 to 132 s, on two busy cores"
by: [state-agreement, raft-invariants]
signs:
  - {files: verdict.json, has: 'appended an entry of term \d+ as leader of term|"kind": ?"diverged'}
budget: 6m
plan:
  system: hashicorp-raft
  system-version: v1.7.3
  cluster: docker # the link proxies of a local cluster deliver the successor's old messages after the partition
  seed: 1
  nodes: 3
  schedule: schedules/deposed-leader.yaml
  concurrency: 12
  rate: 60
  time-limit: 42s
  recovery-limit: 30s
  ready-limit: 30s
