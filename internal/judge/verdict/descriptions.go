package verdict

// CheckerTopics says what each built-in checker demands. A test in ci/lint fails for a checker that is missing here.
var CheckerTopics = []Topic{
	{"Of the nodes", []Description{
		{"one-leader-a-term", "No term has two leaders, according to traces, logs and statuses."},
		{"one-vote-a-term", "No node logs votes for two candidates of a term."},
		{"state-machine-safety", "All nodes log the same digest for an index."},
		{"raft-invariants", "Raft's invariants hold in the traces, and reported terms never decrease."},
		{"statuses", "The reported indexes `last` and `commit` agree with Raft. No entry is committed without a " +
			"majority or dropped afterwards, and only a voter becomes leader. If the complete traces of all nodes " +
			"satisfy an invariant, Capsize ignores statuses that seem to violate it."},
		{"fsyncs", "The reference node reports an entry as durable only after an fsync."},
		{"state-agreement", "After healing, nodes that have applied the same entries have the same state."},
		{"state-machines", "With `--library-snapshots`, the state machines do not diverge."},
		{"exits", "No process exits unexpectedly."},
		{"logs", "No log shows a crash, a sanitizer's report, or a match of `--log-pattern`. Capsize recognizes the " +
			"crashes of Go, C, C++, Rust, Java, Python, Erlang, .NET and Zig. An error such as a nil dereference counts " +
			"even if the process survives it."},
		{"assertions", "The assertions of an Antithesis SDK hold. An assertion that is never reached is listed, but " +
			"is no violation. In Go, that list needs `antithesis-go-instrumentor`."},
		{"script", "The script of a rule has reached its situation, and has seen nothing that the rule forbids."},
		{"process", "In a Go test, no node ends the process that all nodes share."},
		{"stops", "In a Go test, each node stops when it is asked to."},
	}},
	{"Of the cluster's service", []Description{
		{"liveness", "Every node answers within `--recovery-limit` after healing."},
		{"writes-after-healing", "The healed cluster accepts writes, including a write to each key whose writes had " +
			"failed. The deadline is `--recovery-limit` or `--serve-within`, whichever is longer."},
		{"quorum-serves", "A majority that stays connected during faults serves within `--serve-within`. Only a " +
			"fault that lasts longer than this limit can show that it does not. The default limit is 15 s for `raftnode` " +
			"and `etcd`, and 30 s for most systems. Unless you state the limit, the majority must also elect a leader " +
			"within a few dozen terms."},
		{"progress", "Every follower catches up with the healed cluster. With `--probe-faults`, Capsize makes each " +
			"node in turn necessary for a quorum, and a write must succeed each time."},
		{"membership", "The cluster has the members that Capsize has requested. Learners catch up. A deleted Raft " +
			"group leaves no value behind."},
		{"shutdown", "With `stop.within`, a node exits when it is asked to."},
		{"one-cluster", "All nodes belong to one cluster, even after faults during the first start, or after a node " +
			"returns without data."},
		{"preload", "Every node returns all the data that `--preload` has written. The maximum is 8 GiB."},
		{"limits", "With `--probe-faults limits`, requests of the largest declared size, such as `max-value-size`, " +
			"succeed. Larger requests take effect completely or not at all."},
		{"restore-and-rebuild", "After a restore or a rebuild, the cluster serves and has the last write."},
	}},
	{"Of the clients' answers", []Description{
		{"linearizability", "The operations on each key are linearizable, or satisfy `--consistency`. Porcupine " +
			"gives a second opinion on violations. It also checks up to 20,000 operations on registers that Capsize " +
			"has found valid."},
		{"transactions", "The transactions are strictly serializable, or satisfy `--consistency`."},
		{"sessions", "Each client reads its own writes, and never reads an older revision than it has read before."},
		{"revisions", "Each revision of a key has one value, and each value one revision. A value may have several " +
			"revisions if a client program has sent its write again."},
		{"elements", "Each acknowledged element of a set or queue is present at the end, or was removed once. No " +
			"element appears that nobody has added."},
		{"fencing", "The fencing tokens of a lock only increase."},
		{"leases", "A lock never has two holders."},
		{"lock-owners", "In another tool's history, only the owner releases a lock."},
		{"bank-total", "Every read shows the same total."},
		{"watch", "Every watcher gets each change of its keys exactly once and in order."},
		{"unique-ids", "No identifier is returned twice."},
		{"eventual-presence", "The last read of each node has every acknowledged element. No read has an element " +
			"whose addition failed."},
		{"eventual-total", "The last read of each node returns the sum of the acknowledged additions. The sum may " +
			"also include additions whose result is unknown."},
		{"kafka", "No acknowledged message is lost, repeated, skipped or reordered."},
		{"echo", "An answer has the content of its request."},
		{"answers", "No failover changes an application's answer."},
		{"model", "An application's answers are linearizable by the model that its user has written."},
		{"success-share", "The share of the operations that Maelstrom's `--availability` names has succeeded."},
		{"pairs", "An application's reads show each acknowledged change."},
		{"applied-twice", "An application's reads show no change more often than it was sent."},
	}},
	{"Of the test itself (never worse than unknown)", []Description{
		{"completeness", "Every check was carried out in full."},
		{"set-aside", "Capsize has not ignored a suspicious answer, value or exit merely because of a guess."},
		{"errors", "Clients get only documented errors, lost connections and timeouts."},
		{"faults", "The faults took effect, and were healed."},
		{"injections", "In a Go test, some fault took effect."},
		{"coverage", "The faults under the schedule's `coverage` took effect."},
		{"statistics", "Enough operations succeeded."},
		{"demands", "This version of Capsize can judge every requirement that the run has recorded."},
		{"integrity", "No file in the run directory was damaged after the run."},
		{"completions", "In a history file, each completion states the same change as its invocation."},
		{"final-reads", "If a history file marks no read as final, its last reads must have every acknowledged element. " +
			"Otherwise the verdict is `unknown`, because the element may be late rather than lost."},
		{"availability", "This checker measures when the cluster served, and how fast it recovered."},
		{"messages", "This checker counts the messages of Maelstrom's nodes."},
		{"clocks", "This checker measures the offset of each node's clock."},
	}},
}
