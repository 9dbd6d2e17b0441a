# OpenSnapshotBackend renames the snapshot to member/snap/db and does not sync the directory. The later calls of
# fdatasync only overwrite existing blocks, so ext4 keeps the rename in memory until it next commits its journal. A lost
# rename alone would be harmless, because a member that starts with an older database installs the snapshot again. But
# applySnapshot moves the consistent index to that of the snapshot before it closes the old database. The last commit of
# the old database then stores that index through OnPreCommitUnsafe, so RecoverSnapshotBackend finds the old database up
# to date.
about: >-
  A member of etcd renames a received snapshot over its database without syncing the directory, and then writes the
  snapshot's index into the old database. After a power failure it takes the old database for the new one.
link: https://github.com/etcd-io/etcd/blob/v3.7.5/server/storage/backend.go
found: "in the first run, 31 s, on two busy cores"
by: [linearizability, revisions, state-agreement]
signs:
  - {files: nodes/*/db.log, has: 'closed old backend file(.*\n){1,300}.*Skipping snapshot backend'}
  - {files: history.jsonl, has: '"f":"(power-failure|kill-at)"'}
budget: 5m
plan:
  system: etcd
  system-version: v3.7.5
  settings: [snapshot-count=10, snapshot-catchup-entries=10, election-timeout=500]
  seed: 1
  nodes: 3
  schedule: schedules/snapshot-is-durable.yaml
  time-limit: 2m
  min-ok: 1
