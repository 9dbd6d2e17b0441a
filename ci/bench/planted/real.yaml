# Mutants of the reference node that clients can see, for -bisect with real processes. main.go describes the format.

ack-before-replication: {system: raftnode, patch: ci/mutants/ack-before-replication.patch}
commit-quorum-too-small: {system: raftnode, patch: ci/mutants/commit-quorum-too-small.patch}
local-reads: {system: raftnode, patch: ci/mutants/local-reads.patch}
read-without-quorum: {system: raftnode, patch: ci/mutants/read-without-quorum.patch}
vote-without-log-check: {system: raftnode, patch: ci/mutants/vote-without-log-check.patch}
