known:
  - name: etcd 20426, a snapshot that is behind its database
    kind: crash
    match: "consistent_index isn't equal to snapshot index"
  - name: etcd 20426, the panic that follows its assertion
    kind: any
    log: "consistent_index isn't equal to snapshot index"
  - name: a member that never starts again after two snapshots
    kind: crash
    match: 'state.commit \d+ is out of range|wal: slice bounds out of range'
  - name: a member that loses a snapshot at a power failure
    kind: any
    cause: etcd-snapshot-rename
  - name: etcd 21966, a member that panics at a request during its removal
    kind: crash
    match: failed to find local ID in cluster members
  - name: etcd 22442, a replaced entry that returns at a restart
    kind: outage
    cause: etcd-22442
