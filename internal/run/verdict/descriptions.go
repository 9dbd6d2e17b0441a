package verdict

// CheckerTopics says what each built-in checker demands. A test in ci/lint fails for a checker that is missing here.
var CheckerTopics = []Topic{
	{"Of the nodes", []Description{
		{"one-leader-a-term", "No term has two leaders, according to traces, logs and statuses."},
		{"one-vote-a-term", "No node logs votes for two candidates of a term."},
		{"state-machine-safety", "All nodes log the same digest for an index."},
		{"raft-invariants", "Raft's invariants hold in the traces, and reported terms never decrease."},
		{"statuses", "The indexes `last` and `commit` show no commit without a majority, no dropped entry, and no " +
			"leader without a vote. If the complete traces of all nodes satisfy an invariant, Capsize ignores statuses " +
			"that seem to violate it."},
		{"fsyncs", "The reference node reports an entry as durable only after an fsync."},
		{"state-agreement", "After healing, nodes that have applied the same entries have the same state."},
		{"state-machines", "With `--library-snapshots`, the state machines do not diverge."},
		{"exits", "No process exits unexpectedly."},
		{"logs", "No log shows a crash of Go, C, C++, Rust, Java, Python, Erlang, .NET or Zig, a sanitizer's " +
			"report, or a match of `--log-pattern`."},
		{"assertions", "The assertions of an Antithesis SDK hold. One that is never reached is only listed, " +
			"which in Go needs `antithesis-go-instrumentor`."},
		{"script", "The script of a rule has reached its situation, and has seen nothing that the rule forbids."},
		{"process", "In a Go test, no node ends the process that all nodes share."},
		{"stops", "In a Go test, each node stops when it is asked to."},
	}},
	{"Of the cluster's service", []Description{
		{"liveness", "Every node answers within `--recovery-limit` after healing."},
		{"writes-after-healing", "The healed cluster accepts a write, also to each key that had failed, within the " +
			"longer of `--recovery-limit` and `--serve-within`."},
		{"quorum-serves", "While faults leave a connected majority, it serves within `--serve-within`. Only a fault " +
			"that lasts longer is judged. The default is 15 s for `raftnode` and `etcd`, and 30 s for most systems."},
		{"progress", "Every follower catches up with the healed cluster. With `--probe-faults`, a quorum that " +
			"depends on each node in turn accepts a write."},
		{"membership", "The members are those that were requested, learners catch up, and a deleted group leaves no " +
			"value behind."},
		{"shutdown", "With `stop.within`, a node exits when it is asked to."},
		{"one-cluster", "After faults of the first start, or the return of an empty node, all nodes belong to one cluster."},
		{"preload", "Every node returns all values of `--preload`, which may have 8 GiB."},
		{"limits", "With `--probe-faults limits`, requests at the declared limits work, and larger ones take effect " +
			"completely or not at all."},
		{"restore-and-rebuild", "After a restore or a rebuild, the cluster serves and has the last write."},
	}},
	{"Of the clients' answers", []Description{
		{"linearizability", "The operations on each key are linearizable, or satisfy `--consistency`. Porcupine " +
			"confirms violations, and the valid registers of up to 20,000 operations."},
		{"transactions", "The transactions are strictly serializable, or satisfy `--consistency`."},
		{"sessions", "Each client reads its own writes, and never an older revision than before."},
		{"revisions", "Each revision of a key has one value, and each value one revision. A value may have several " +
			"revisions if a client program has sent its write again."},
		{"elements", "Each acknowledged element is present at the end or was removed once, and no other appears."},
		{"fencing", "The fencing tokens of a lock only increase."},
		{"leases", "A lock never has two holders."},
		{"lock-owners", "In another tool's history, only the owner releases a lock."},
		{"bank-total", "Every read shows the same total."},
		{"watch", "Every watcher gets each change of its keys exactly once and in order."},
		{"unique-ids", "No identifier is returned twice."},
		{"eventual-presence", "The last read of each node has every acknowledged element, and no read has a failed one."},
		{"eventual-total", "The last read of each node returns the sum of the acknowledged additions, and of any " +
			"indeterminate ones."},
		{"kafka", "No acknowledged message is lost, repeated, skipped or reordered."},
		{"echo", "An answer has the content of its request."},
		{"answers", "No failover changes an application's answer."},
		{"pairs", "An application's reads show each acknowledged change."},
		{"applied-twice", "They show no change more often than it was sent."},
	}},
	{"Of the test itself, which at worst make it unknown", []Description{
		{"completeness", "No check has left anything out."},
		{"set-aside", "No observation was set aside on a guess."},
		{"errors", "Clients get only documented errors, lost connections and timeouts."},
		{"faults", "The faults took effect, and were healed."},
		{"injections", "In a Go test, some fault took effect."},
		{"coverage", "The faults under the schedule's `coverage` took effect."},
		{"statistics", "Enough operations succeeded."},
		{"demands", "This build knows everything that the run's checks have demanded of the cluster."},
		{"integrity", "No file was damaged after the run."},
		{"completions", "In a history file, each completion states the same change as its invocation."},
		{"final-reads", "In a history file, the reads that may be final miss nothing."},
		{"availability", "It measures when the cluster served, and how fast it recovered."},
		{"messages", "It counts the messages of Maelstrom's nodes."},
		{"clocks", "It measures the offset of each node's clock."},
	}},
}
