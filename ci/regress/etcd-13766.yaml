about: >-
  etcd 3.5.0 to 3.5.2 saves the index of the last applied entry separately from the entry's changes. A member that is
  killed between the two skips an entry or applies it twice, and its revisions then differ permanently from those of
  the other members.
link: https://github.com/etcd-io/etcd/issues/13766
found: "after 38 and 87 s of kills on two cores (seed 11, two runs), by revisions that decrease"
by: [linearizability, revisions, state-agreement]
signs:
  - {files: plan.yaml, lacks: '(?m)^nodes: 1$'} # or it may be 14370
  - {files: history.jsonl, lacks: '"f":"(maintain|restore|rebuild)"'} # or it may be 14685
budget: 6m
control: {system-version: v3.5.3}
plan:
  system: etcd
  system-version: v3.5.2
  seed: 11
  nodes: 3
  nemesis: [kill]
  nemesis-interval: 1500ms
  nemesis-overlap: 1
  concurrency: 60
  rate: 0
  keys: 20
  time-limit: 2m
  recovery-limit: 20s
  ready-limit: 30s
