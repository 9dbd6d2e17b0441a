# The resolved configuration of a run. To repeat it: checker simulate --config shipped/hashicorp-raft-register/20270101T000550Z/plan.yaml
# capsize-version: b502238ae035
name: hashicorp-raft-register
seed: 1
time-limit: 6s
runs: shipped
cluster: virtual
nodes: 3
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
rate: 30
load: steady
keys: 5
ops-per-key: 120
op-timeout: 2s
consistency: ""
key-distribution: ""
value-size: 0B
deletes: false
idle: 0s
extra-clients: true
nemesis:
    - partition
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
min-ok: 20
log-pattern: ""
log-ignore: ""
check-timeout: 1m0s
check-memory: 2GiB
known:
    - kind: outage
      log: the pipeline to \d+ has accepted no request
      name: hashicorp/raft 612, a stuck pipeline
    - kind: invariant-I7
      match: appended an entry of term \d+ as leader of term
      name: hashicorp/raft 695, an entry in the term of the next leader
    - kind: any
      log: entry \d+ was appended in term \d+, which \d+ leads
      name: hashicorp/raft 695, what follows from that entry
    - kind: outage
      log: entering leader state.*\n(.*\n){0,40}(.*leadership transfer in progress\n(.*\n){0,5}){100}
      name: hashicorp/raft 696, a transfer that outlasts its term
    - kind: outage
      log: (Installed remote snapshot\n(.*\n){0,10}.*failed to get previous log(?s:.*)){10}
      name: hashicorp/raft 697, the same snapshot for ever
    - kind: outage
      log: failed to get previous log(?s:.*)reaping snapshot.*\n.*copied to local snapshot.*\n.*failed to get meta data
      name: a follower that rejects the entries after its own snapshot
    - kind: invariant-I8
      log: (?s)Installed remote snapshot.*entering leader state.*failed to get log
      name: a replaced entry that a later leader sends as committed
    - kind: any
      log: a conflict at entry \d+ has deleted the entries after a later snapshot
      name: a late request that deletes acknowledged entries after a snapshot
    - kind: outage
      log: (since we have a leader(.*\n){1,40}.*Election timeout reached(.*\n){1,40}.*){5}
      name: a candidate that keeps its leader
    - kind: outage
      log: (since node is not (in configuration|a voter)(.*\n){1,40}.*(Election|heartbeat) timeout reached(.*\n){1,40}.*){5}
      name: a new voter that cannot be elected
    - kind: invariant-I5
      log: the terms \d+ and \d+ are stored in a race
      name: a falling term
    - kind: any
      log: the terms \d+ and \d+ are stored in a race
      name: what follows from a falling term, such as a second vote
    - kind: two-leaders
      log: voted in term \d+ without a configuration
      name: two leaders after a new member has got an old address
    - kind: stale-read
      log: reads are confirmed by VerifyLeader
      name: a stale read after VerifyLeader
    - kind: any
      log: a snapshot took the state machine back
      name: a late snapshot that replaces a newer state
    - kind: invariant-I15
      log: a snapshot is older than the configuration of entry
      name: a late snapshot that replaces a newer configuration
    - kind: any
      log: 'removing all old logs from log store\n(.*\n){0,20}panic: log not found'
      name: a late snapshot that removes later entries from a monotonic log
    - kind: outage
      log: 'ignoring installSnapshot request with older term|network transfer progress: .*percent-complete="\d?\d\.'
      name: an unfinished snapshot that blocks its receiver
    - kind: outage
      log: (?s)command=(RemoveServer|DemoteVoter).*not triggering a leader election
      name: a leader that does not campaign after its uncommitted removal
    - kind: any
      log: 'updating configuration: .*\n(.*\n){0,3}.*failed to commit logs'
      name: a configuration that is used although it could not be stored
require-complete: false
