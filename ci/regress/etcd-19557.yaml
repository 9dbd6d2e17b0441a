about: >-
  Members of etcd up to 3.5.19 that joined as learners and were promoted turn into learners again when the cluster is
  upgraded to 3.6. With two of them the first upgraded member does not start.
link: https://github.com/etcd-io/etcd/issues/19557
found: "in the first run, 20 s, on two busy cores"
by: [exits]
signs:
  - {files: nodes/*/db.log, has: 'too many learner members'}
budget: 5m
control: {system-version: v3.5.24}
plan:
  system: etcd
  system-version: v3.5.17
  upgrade-to: v3.6.0
  seed: 1
  nodes: 3
  schedule: schedules/replaced-members.yaml
  rate: 100
  time-limit: 35s
  recovery-limit: 30s
  ready-limit: 30s
