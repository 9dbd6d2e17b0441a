about: >-
  JetStream acknowledges a write before it is durable: by default it syncs every two minutes. After a power failure of
  all nodes, it has lost acknowledged writes, and even the stream.
link: https://github.com/nats-io/nats-server/issues/7564
found: "after 48 s on two busy cores (seed 31): all three nodes lost power after 3 s of writes"
by: [linearizability, revisions]
signs:
  - {files: history.jsonl, has: '"f":"(power-failure|kill-at)"'}
budget: 5m
control: {node-env: [NATS_SYNC_INTERVAL=always]}
plan:
  system: nats
  system-version: v2.15.3
  seed: 31
  nodes: 3
  nemesis: [power-failure]
  nemesis-interval: 10s
  nemesis-overlap: 1
  time-limit: 40s
  recovery-limit: 30s
  ready-limit: 30s
