release: v1.8.0
known:
  - {name: 'hashicorp/raft 612, a stuck pipeline', kind: outage, cause: hashicorp-raft-612}
  - {name: 'hashicorp/raft 695, an entry in the term of the next leader', kind: outage, cause: hashicorp-raft-695}
  - {name: 'hashicorp/raft 696, a transfer that outlasts its term', kind: outage, cause: hashicorp-raft-696}
  - {name: 'hashicorp/raft 697, a conflicting log that outlasts a snapshot', kind: outage, cause: hashicorp-raft-697}
  - {name: 'hashicorp/raft 205, entries that are rejected after a snapshot', kind: outage, cause: hashicorp-raft-205}
  - {name: 'hashicorp/raft, replaced entries that a leader sends', kind: outage, cause: hashicorp-raft-replaced-entries}
  - {name: 'hashicorp/raft, a late request that deletes entries', kind: outage, cause: hashicorp-raft-late-request}
  - {name: 'hashicorp/raft, a late snapshot', kind: outage, cause: hashicorp-raft-late-snapshot}
  - {name: 'hashicorp/raft, an unfinished snapshot', kind: outage, cause: hashicorp-raft-unfinished-snapshot}
  - {name: 'hashicorp/raft, a falling term', kind: outage, cause: hashicorp-raft-term}
  - {name: 'hashicorp/raft, a candidate that keeps its leader', kind: outage, cause: hashicorp-raft-pre-vote}
  - {name: 'hashicorp/raft, a new voter that cannot be elected', kind: outage, cause: hashicorp-raft-new-voter}
  - {name: 'hashicorp/raft, an uncommitted removal', kind: outage, cause: hashicorp-raft-uncommitted-removal}
  - {name: 'hashicorp/raft, a new member at an old address', kind: outage, cause: hashicorp-raft-old-address}
  - {name: 'hashicorp/raft, members that could not be stored', kind: outage, cause: hashicorp-raft-unstored-members}
  - {name: 'hashicorp/raft, a stale read after VerifyLeader', kind: stale-read, cause: hashicorp-raft-verify-leader}
former-lines:
  the pipeline to 1 has accepted no request for 5s: hashicorp-raft-612
  entry 1 was appended in term 1, which 1 leads: hashicorp-raft-695
  a conflict at entry 1 has deleted the entries after a later snapshot: hashicorp-raft-late-request
  a snapshot took the state machine back from entry 2 to 1: hashicorp-raft-late-snapshot
  a snapshot is older than the configuration of entry 1: hashicorp-raft-late-snapshot
  the terms 2 and 1 are stored in a race: hashicorp-raft-term
  voted in term 1 without a configuration: hashicorp-raft-old-address
  reads are confirmed by VerifyLeader: hashicorp-raft-verify-leader
