about: >-
  etcd 3.5.0 to 3.5.5 does not save the index of the last applied entry when it defragments. A member that is killed
  soon afterwards applies entries twice, and its revisions differ from those that it had returned.
link: https://github.com/etcd-io/etcd/pull/14685
found: "in the first run of 44 s on two busy cores (seed 3), by revisions"
by: [revisions, linearizability, sessions, state-agreement]
signs:
  - {files: plan.yaml, lacks: '(?m)^nodes: 1$'} # or it may be 14370
  - {files: history.jsonl, has: '"f":"maintain"'}
  - {files: nodes/*/db.log, lacks: 'non-snap file.*\.snap\.db'} # or it may be etcd-snapshot-rename
budget: 5m
control: {system-version: v3.5.7}
plan:
  system: etcd
  system-version: v3.5.4
  seed: 3
  nodes: 1
  schedule: schedules/defragment.yaml
  concurrency: 20
  rate: 0
  keys: 20
  time-limit: 44s
  recovery-limit: 30s
  ready-limit: 30s
