about: >-
  A leader on hashicorp/raft 1.3.4 to 1.3.6 that fails to transfer its leadership rejects every command from then on,
  "leadership transfer in progress", although all nodes are up and connected.
link: https://github.com/hashicorp/raft/pull/493
found: "in each of three runs, 52 to 124 s with the build, on two busy cores"
by: [liveness, writes-after-healing, progress, quorum-serves]
signs:
  - {files: verdict.json, has: 'leadership transfer in progress'}
budget: 3m
control: {system-version: v1.7.3}
plan:
  system: hashicorp-raft
  system-version: v1.3.4
  seed: 1
  nodes: 3
  schedule: schedules/failed-transfer.yaml
  concurrency: 10
  rate: 50
  time-limit: 10s
  recovery-limit: 10s
  ready-limit: 20s
