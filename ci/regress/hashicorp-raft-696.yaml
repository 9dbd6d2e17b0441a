about: >-
  A leader on hashicorp/raft that is replaced while it transfers its leadership may never end the transfer. Once it
  leads again, it rejects every command, "leadership transfer in progress", although all nodes are up and connected.
link: https://github.com/hashicorp/raft/issues/696
found: "in each of three runs, 64 to 82 s, on two busy cores"
by: [liveness, writes-after-healing, progress, quorum-serves]
signs:
  - {files: verdict.json, has: 'leadership transfer in progress'}
  - {files: goroutines.txt, lacks: 'netPipeline\)\.AppendEntries'} # 612 also keeps a transfer from ending
budget: 5m
plan:
  system: hashicorp-raft
  system-version: v1.7.3
  seed: 1
  nodes: 3
  schedule: schedules/interrupted-transfer.yaml
  concurrency: 10
  rate: 50
  time-limit: 42s
  recovery-limit: 10s
  ready-limit: 20s
