budget: 8h
plan: {ready-limit: 60s}
tests:
- systems: [raftnode, etcd, etcd-raft, hashicorp-raft, dragonboat, ovsdb, rqlite]
  workloads: &workloads [register, contention, stale-reads, members-register, list-append, set, counter, queue, lock,
    bank, ranges, watch, list-transactions, register-transactions, unique-ids]
  faults: &faults [none, partition, pause, kill, clock, resource, disk, packet]
- systems: [nats]
  workloads: *workloads
  faults: *faults
  plan: {node-env: [NATS_SYNC_INTERVAL=always], recovery-limit: 30s}
- {systems: [raftnode, etcd], workloads: *workloads, faults: [membership]}
- {systems: [etcd], workloads: *workloads, faults: [maintenance]}

- name: long
  systems: [raftnode, etcd, etcd-raft, hashicorp-raft, dragonboat, ovsdb, rqlite, nats]
  faults: [partition, pause]
  plan: {time-limit: 4m, nemesis-interval: 60s}

- systems: [redis-sentinel]
  workloads: *workloads
  faults: *faults
  expect: either
- {name: must, systems: [redis-sentinel], faults: [partition], expect: invalid, plan: {time-limit: 60s}}

- name: speed
  systems: [raftnode, etcd, etcd-raft, hashicorp-raft, dragonboat]
  faults: [none]
  repetitions: 5
  plan: {rate: 0, time-limit: 15s}

known-bugs: regress

quarantine: []

keep: {days: 7, total: 50GiB}
