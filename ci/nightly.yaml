# Every system with every workload that it supports, under every fault group. That takes many hours. Each
# nightly run uses its own random order, so consecutive ones cover different tests. docs/nightly.md explains
# the keys.
budget: 8h
plan: {ready-limit: 60s}
tests:
- systems: [raftnode, etcd, etcd-raft, hashicorp-raft, dragonboat, ovsdb, rqlite]
  workloads: &workloads [register, contention, stale-reads, members-register, list-append, set, counter, queue, lock,
    bank, ranges, watch, list-transactions, register-transactions, unique-ids]
  faults: &faults [none, partition, pause, kill, clock, resource, disk, packet]
# By default JetStream syncs a write minutes after it has acknowledged it. The known bug nats-7564 tests that.
- systems: [nats]
  workloads: *workloads
  faults: *faults
  plan: {node-env: [NATS_SYNC_INTERVAL=always], recovery-limit: 30s}
- {systems: [raftnode, etcd], workloads: *workloads, faults: [membership]}
- {systems: [etcd], workloads: *workloads, faults: [maintenance]}

# Several Raft groups on each node.
- {name: groups, systems: [raftnode, dragonboat], workloads: &keyed [register, stale-reads], faults: *faults, plan: {groups: 16}}
- {name: groups, systems: [dragonboat], faults: [membership, maintenance], plan: {groups: 16}}
- {name: groups, systems: [raftnode], faults: [membership], plan: {groups: 16}}
- name: groups
  systems: [nats]
  workloads: *keyed
  faults: *faults
  plan: {groups: 4, node-env: [NATS_SYNC_INTERVAL=always], recovery-limit: 30s}

# Faults that last long enough to judge whether a connected quorum serves.
- name: long
  systems: [raftnode, etcd, etcd-raft, hashicorp-raft, dragonboat, ovsdb, rqlite, nats]
  faults: [partition, pause]
  plan: {time-limit: 4m, nemesis-interval: 60s}

# Redis loses acknowledged writes when a partition causes a failover, which a checker must detect.
- systems: [redis-sentinel]
  workloads: *workloads
  faults: *faults
  expect: either
- {name: must, systems: [redis-sentinel], faults: [partition], expect: invalid, plan: {time-limit: 60s}}

# Maximum throughput, to compare nightly runs.
- name: speed
  systems: [raftnode, etcd, etcd-raft, hashicorp-raft, dragonboat]
  faults: [none]
  repetitions: 5
  plan: {rate: 0, time-limit: 15s}

# Bugs of released systems, which must be detected, and the fixed releases, which must pass.
known-bugs: regress

# Tests that are known to fail. Each needs an expiry date and a link:
# quarantine:
# - {tests: etcd-*-clock, until: 2027-01-31, issue: "https://…"}
quarantine: []

# Failed runs are kept completely as long as the total size allows, valid ones only with their reports.
keep: {days: 7, total: 50GiB}
