known:
  - {name: 'etcd-raft 105, a stale read of a single voter with AsyncStorageWrites', kind: outage, cause: etcd-raft-105}
  - {name: 'etcd-raft, a leader whose term is not durable', kind: outage, cause: etcd-raft-unstored-term}
  - {name: 'etcd-raft, a new voter that loses many elections', kind: outage, cause: etcd-raft-new-voter}
