about: >-
  A single-member cluster of etcd up to 3.5.4 acknowledges writes before it has saved them, and loses them at a power
  failure.
link: https://github.com/etcd-io/etcd/issues/14370
found: "in the first run, 9 s, on two busy cores"
by: [linearizability, revisions, elements]
signs:
  - {files: plan.yaml, has: '(?m)^nodes: 1$'}
  - files: verdict.json # a write is lost, whereas 14685 applies one twice
    has: went back|was lost|is missing|had completed before|assigned to two changes
budget: 5m
control: {system-version: v3.5.7}
plan:
  system: etcd
  system-version: v3.5.4
  seed: 3
  nodes: 1
  schedule: schedules/power.yaml
  concurrency: 20
  rate: 0
  keys: 20
  time-limit: 48s
  recovery-limit: 30s
  ready-limit: 30s
