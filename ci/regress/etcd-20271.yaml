about: >-
  A member of etcd up to 3.5.22 that receives a snapshot during a defragmentation replaces the snapshot's database by
  the defragmented old one. The member then does not start again.
link: https://github.com/etcd-io/etcd/issues/20271
found: "in two of three runs of 39 s on two busy cores"
by: [exits, logs]
signs:
  - {files: nodes/*/db.log, has: 'failed to find database snapshot file'}
  - {files: history.jsonl, has: '"f":"maintain"'}
budget: 10m
control: {system-version: v3.5.24}
plan:
  system: etcd
  system-version: v3.5.17
  node-args: [--snapshot-count=50, --experimental-snapshot-catchup-entries=10]
  seed: 1
  nodes: 3
  schedule: schedules/snapshot-during-defragmentation.yaml
  rate: 100
  time-limit: 28s
  recovery-limit: 30s
  ready-limit: 30s
