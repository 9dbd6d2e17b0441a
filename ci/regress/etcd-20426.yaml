about: >-
  A member of etcd 3.7 that restarts can have a database that is ahead of the commit index in its log. If it leads and
  sends a snapshot before it commits anything, the snapshot names an earlier index than its database has. etcd's own
  assertion, which ETCD_VERIFY enables, then ends the leader.
link: https://github.com/etcd-io/etcd/issues/20426
found: "in the first run, 27 s, on two busy cores"
by: [exits, logs]
signs:
  - {files: nodes/*/db.log, has: "consistent_index isn't equal to snapshot index"}
budget: 5m
control: {node-env: [ETCD_VERIFY=none]}
plan:
  system: etcd
  system-version: v3.7.5
  node-args: [--snapshot-count=8, --snapshot-catchup-entries=1]
  seed: 1
  nodes: 3
  schedule: schedules/snapshot-before-commit.yaml
  rate: 3
  min-ok: 10
  time-limit: 24s
  recovery-limit: 30s
  ready-limit: 30s
