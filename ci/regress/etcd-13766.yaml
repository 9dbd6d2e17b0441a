about: >-
  etcd 3.5.0 to 3.5.2 saves the index of the last applied entry separately from the entry's changes. A member that is
  killed between the two skips an entry or applies it twice, and its revisions then differ permanently from those of
  the other members.
link: https://github.com/etcd-io/etcd/issues/13766
found: "in the first run, 18 s, on two busy cores; similar schedules needed 2.5 minutes on average"
by: [linearizability, revisions, state-agreement]
signs:
  - {files: plan.yaml, lacks: '(?m)^nodes: 1$'} # or it may be 14370
  - {files: history.jsonl, lacks: '"f":"(maintain|restore|rebuild)"'} # or it may be 14685
  - {files: nodes/*/db.log, lacks: 'non-snap file.*\.snap\.db'} # or it may be etcd-snapshot-rename
budget: 20m
control: {system-version: v3.5.3}
plan:
  system: etcd
  system-version: v3.5.2
  node-args: [--heartbeat-interval=20, --election-timeout=200] # for short restarts
  seed: 11
  nodes: 3
  schedule: schedules/crash-loop.yaml
  concurrency: 60
  rate: 0
  keys: 20
  time-limit: 1m
  recovery-limit: 20s
  ready-limit: 30s
