about: >-
  etcd up to 3.5.15 loses a deletion if it is compacted at exactly that revision, although changes from this revision
  on can still be watched. A watch that starts there misses the delete event.
link: https://github.com/etcd-io/etcd/issues/18089
found: "in the first run, 57 s, on two busy cores"
by: [watch]
signs:
  - {files: verdict.json, has: 'without the one of item \d+, which was deleted'}
budget: 5m
control: {system-version: v3.6.16}
plan:
  system: etcd
  system-version: v3.5.7
  node-args: [--auto-compaction-mode=periodic, --auto-compaction-retention=1s]
  seed: 1
  nodes: 3
  workload: watch
  nemesis: [none]
  concurrency: 20
  rate: 1000
  time-limit: 40s
  ready-limit: 30s
