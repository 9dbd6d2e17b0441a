release: v3.7.0
known:
  - {name: 'etcd-raft 105, a stale read of a single voter with AsyncStorageWrites', kind: outage, cause: etcd-raft-105}
former-lines:
  a single voter is asked for a read before it has committed an entry of its term: etcd-raft-105
