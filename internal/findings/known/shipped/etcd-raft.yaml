known:
  - {name: 'etcd-raft 105, a stale read of a single voter with AsyncStorageWrites', kind: outage, cause: etcd-raft-105}
