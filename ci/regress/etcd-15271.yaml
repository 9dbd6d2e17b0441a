about: >-
  etcd up to 3.5.7 repeats events to watchers, from the beginning of their watch, if their node was partitioned for so
  long that it receives a snapshot from the leader.
link: https://github.com/etcd-io/etcd/issues/15271
found: "in the first run, 118 s, on two busy cores; not detected if the node misses fewer than 5000 entries"
by: [watch]
signs:
  - {files: verdict.json, has: 'outside the range from after'}
  - {files: nodes/*/db.log, has: 'restored mvcc store'}
budget: 8m
control: {system-version: v3.6.16}
plan:
  system: etcd
  system-version: v3.5.7
  node-args: [--snapshot-count=1000]
  seed: 1
  nodes: 3
  workload: watch
  schedule: schedules/long-partition.yaml
  concurrency: 24
  rate: 0
  ops-per-key: 1000000
  time-limit: 90s
  recovery-limit: 30s
  ready-limit: 60s
