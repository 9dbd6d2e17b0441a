# Correct systems under random mixtures of all faults that their cluster supports: `go run ./ci/soak`. Each
# run uses a random subset of the faults (swarm), so that rare combinations occur too. docs/nightly.md
# explains the keys.
budget: 12h
repeat: 0 # an invalid run counts as a bug of Capsize until its report shows otherwise
plan: {time-limit: 20s, ready-limit: 60s, recovery-limit: 30s, swarm: true, nemesis-interval: 2s}
tests:
- {name: overlap-2, systems: &correct [raftnode, etcd, etcd-raft, hashicorp-raft], faults: [all], plan: {nemesis-overlap: 2}}
- {name: overlap-3, systems: *correct, faults: [all], plan: {nemesis-overlap: 3}}
- {name: three-nodes, systems: *correct, faults: [all], plan: {nemesis-overlap: 2, nodes: 3}}
# Without clock faults: dragonboat uses the wall clock to wait before it reconnects to a peer, so a clock that
# is set back by an hour disconnects a node for an hour. `checker run` correctly reports that as invalid.
- {name: overlap-2, systems: [dragonboat], faults: &steady [[partition, packet, pause, kill, resource, disk]], plan: {nemesis-overlap: 2}}
- {name: overlap-3, systems: [dragonboat], faults: *steady, plan: {nemesis-overlap: 3}}
- {name: three-nodes, systems: [dragonboat], faults: *steady, plan: {nemesis-overlap: 2, nodes: 3}}
# Several Raft groups on each node.
- {name: groups-4, systems: [raftnode], faults: [all], plan: {nemesis-overlap: 2, groups: 4}}
- {name: groups-64, systems: [raftnode], faults: [all], plan: {nemesis-overlap: 2, nodes: 3, groups: 64}}
- {name: groups-4, systems: [dragonboat], faults: *steady, plan: {nemesis-overlap: 2, groups: 4}}
- {name: groups-64, systems: [dragonboat], faults: *steady, plan: {nemesis-overlap: 2, nodes: 3, groups: 64}}
# Scenarios, on a network with latency. etcd runs in network namespaces, which neither cut clients nor reset connections.
- name: scenarios
  systems: [raftnode, etcd-raft, hashicorp-raft, dragonboat]
  faults: [[divergent-logs, short-lives], [stale-leader, idle-election], [idle-rejoin, crash-points], [broken-catch-up]]
  plan: &latency {nodes: 3, link-delay: 4ms, nemesis-interval: 3s}
- {name: scenarios, systems: [etcd], faults: [[stale-leader, idle-election], [short-lives, crash-points]], plan: *latency}
- {name: scenarios, systems: [raftnode, hashicorp-raft], faults: [split-learner], plan: *latency}
keep: {days: 0, total: 50GiB}
