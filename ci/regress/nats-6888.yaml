about: >-
  JetStream up to 2.10.22 loses acknowledged writes, or the whole stream, when servers are killed, even if it syncs each
  write.
link: https://github.com/nats-io/nats-server/issues/6888
found: "in each of three runs, 66 to 100 s, on two busy cores: after 20 s of kills"
by: [linearizability, revisions, sessions]
signs:
  - {files: history.jsonl, lacks: '"f":"(power-failure|kill-at|disk|file|amnesia)"'} # it needs only kills
budget: 5m
control: {system-version: v2.15.3}
plan:
  system: nats
  system-version: v2.10.20
  node-env: [NATS_SYNC_INTERVAL=always]
  seed: 1
  nodes: 3
  nemesis: [kill]
  nemesis-interval: 1500ms
  nemesis-overlap: 1
  concurrency: 12
  time-limit: 60s
  recovery-limit: 30s
  ready-limit: 30s
