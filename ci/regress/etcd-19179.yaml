about: >-
  etcd 3.5.16 and 3.5.17 keep a deletion at the compacted revision, but drop it when they resume the compaction after a
  crash. A watch that starts at that revision misses the delete event.
link: https://github.com/etcd-io/etcd/issues/19179
found: "in the first run, 107 s, on two busy cores"
by: [watch]
signs:
  - {files: verdict.json, has: 'without the one of item \d+, which was deleted'}
  - {files: nodes/*/db.log, has: 'resume scheduled compaction'}
budget: 10m
control: {system-version: v3.5.24}
plan:
  system: etcd
  system-version: v3.5.17
  node-args:
    - --auto-compaction-mode=periodic
    - --auto-compaction-retention=2s
    - --experimental-compaction-batch-limit=5 # the put must be in an earlier batch than its deletion
    - --heartbeat-interval=20 # for short restarts
    - --election-timeout=200
  seed: 1
  nodes: 1
  workload: watch
  schedule: schedules/interrupted-compaction.yaml
  concurrency: 20
  rate: 600
  keys: 1
  ops-per-key: 1000000
  time-limit: 100s
  recovery-limit: 30s
  ready-limit: 30s
