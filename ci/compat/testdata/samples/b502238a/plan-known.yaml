name: ""
seed: 0
time-limit: 30s
runs: runs
cluster: local
nodes: 5
base-port: 0
image: capsize-node:1
hosts: []
ssh-key: ""
ssh-known-hosts: ""
ssh-config: ""
probe-port: 47983
keep-data: false
link-delay: 0s
system: hashicorp-raft
system-version: ""
system-file: ""
node-binary: ""
node-args: []
node-env: []
settings: []
agent-binary: ""
ready-limit: 20s
workload: register
concurrency: 10
rate: 1000
load: steady
keys: 5
ops-per-key: 120
op-timeout: 2s
consistency: ""
key-distribution: ""
value-size: 0B
deletes: false
idle: 0s
nemesis:
    - partition
    - pause
    - kill
nemesis-interval: 3s
nemesis-overlap: 2
swarm: false
outage-limit: 0s
schedule: ""
upgrade-to: ""
strict-names: false
stop-on-violation: true
hold: 0s
recovery-limit: 10s
probe-each-node: false
serve-within: ""
min-ok: 100
log-pattern: ""
log-ignore: ""
check-timeout: 1m0s
check-memory: 2GiB
known:
    - shipped
    - kind: any
      log: leader of term 1\b
      name: reads of a deposed leader
      note: accepted until the next release
    - kind: crash
      match: 'panic: the table has \d+ entries'
    - kind: lost-write
      rule: vote-for-newer-log
    - fault: kill
      kind: two-leaders
    - kind: outage
      log: the disk is full
require-complete: false
