known:
  - name: etcd-raft 105, a stale read of a single voter with AsyncStorageWrites
    kind: any
    log: 'a single voter is asked for a read before it has committed an entry of its term'
