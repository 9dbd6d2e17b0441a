# Two goroutines append records of snapshots to the log. The Raft loop saves the leader's snapshot, and only then passes
# it to ApplySnapshot. Until then CreateSnapshot still succeeds for the goroutine that applies older entries, so its
# record can follow the newer one. recoverSnapshot starts from the last record instead of the one with the highest
# index, and the log lacks the entries between the two. etcd v3.6 is not affected, because it starts from the newest
# snapshot file that has a record. Commit e74bb6a0e (https://github.com/etcd-io/etcd/commit/e74bb6a0e) changed that, and
# the main branch of August 2026 still takes the last record.
about: >-
  A member of etcd 3.7 can write the record of its own snapshot to its log after that of a newer snapshot from the
  leader. It starts from the last record, which lacks the entries between the two, and so never starts again.
link: https://github.com/etcd-io/etcd/blob/v3.7.5/server/etcdserver/bootstrap.go
found: "in the first run, 29 s, on two busy cores"
by: [exits, logs]
signs:
  - {files: nodes/*/db.log, has: 'state.commit \d+ is out of range|wal: slice bounds out of range'}
  - {files: nodes/*/db.log, has: constructed a snapshot from WAL record}
budget: 10m
control: {system-version: v3.6.16}
plan:
  system: etcd
  system-version: v3.7.5
  node-args: [--snapshot-count=5, --snapshot-catchup-entries=5]
  node-env: [ETCD_VERIFY=none]
  seed: 1
  nodes: 3
  schedule: schedules/snapshot-during-snapshot.yaml
  # n3 must miss more than the 512 appends that a leader keeps in flight. Otherwise a connection that outlasts the
  # partition delivers them all, and n3 needs no snapshot.
  rate: 250
  time-limit: 25s
  recovery-limit: 30s
  ready-limit: 30s
