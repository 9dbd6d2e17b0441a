package evidence

// Mechanism is the way in which a cluster has gone wrong, as far as the evidence of a run shows it. Unlike the kind of
// a failure, which is its symptom, it tells different bugs apart. The empty value means that the evidence fits several.
// It is never a verdict.
type Mechanism string

// The mechanisms by which a write is lost.
const (
	// CommitWithoutMajority: a leader acknowledged a write that no majority had.
	CommitWithoutMajority Mechanism = "commit-without-majority"
	// StaleMatchIndex is like CommitWithoutMajority, but the leader had sent uncommitted entries in an earlier term of its
	// own, whose acknowledgements it may have counted.
	StaleMatchIndex Mechanism = "stale-match-index"
	// OverwrittenRequest: a node acknowledged an uncommitted write after it had heard from a later leader.
	OverwrittenRequest Mechanism = "overwritten-request"
	// OldEntryCounted: an entry reached a majority only in a later term, and was replaced after it had been committed.
	OldEntryCounted Mechanism = "old-entry-counted"
	// OldLeaderAccepted: a majority stored the write of a leader after another one had won a later term.
	OldLeaderAccepted Mechanism = "old-leader-accepted"
	// OutdatedLeader: a node was elected without a write that a majority had.
	OutdatedLeader Mechanism = "outdated-leader"
	// EntryRemoved: a running follower removed an acknowledged write before another leader was elected.
	EntryRemoved Mechanism = "entry-removed"
	// Unsynced: a power failure took an acknowledged write from a node that had been counted.
	Unsynced Mechanism = "unsynced"
	// UnsyncedSnapshot is like Unsynced, but the node had synced the write before it moved it into another file.
	UnsyncedSnapshot Mechanism = "unsynced-snapshot"
	// LostAtRestart: a node lacked an acknowledged write after a restart without a power failure.
	LostAtRestart Mechanism = "lost-at-restart"
	// InstalledSnapshot: the state of a node was wrong after it had installed a snapshot.
	InstalledSnapshot Mechanism = "installed-snapshot"
	// NotApplied: a node has applied other entries than the committed ones, such as its own uncommitted writes.
	NotApplied Mechanism = "not-applied"
)

// The mechanisms of other wrong answers.
const (
	// UnconfirmedRead: a node answered a read that no majority can have confirmed.
	UnconfirmedRead Mechanism = "unconfirmed-read"
	// ClockLease is like UnconfirmedRead, while a fault had changed the clock of that node.
	ClockLease Mechanism = "clock-lease"
	// EarlyRead: a node answered a read before it had applied a committed write.
	EarlyRead Mechanism = "early-read"
	// DeniedWrite: a write took effect although it had definitely failed.
	DeniedWrite Mechanism = "denied-write"
	// RepeatedWrite: a write took effect twice.
	RepeatedWrite Mechanism = "repeated-write"
)

// The mechanisms that show in the nodes rather than in their answers.
const (
	// TwoLeaders: two nodes led one term, and no node had restarted in that term.
	TwoLeaders Mechanism = "two-leaders"
	// ForgottenVote: two nodes led one term, and a node had restarted between their elections.
	ForgottenVote Mechanism = "forgotten-vote"
	// ForgottenTerm: the term of a node was lower after a restart.
	ForgottenTerm Mechanism = "forgotten-term"
	// FailedStart: a node did not start from the files that a crash had left.
	FailedStart Mechanism = "failed-start"
	// StalledReplication: a connected quorum had a lasting leader, but did not serve.
	StalledReplication Mechanism = "stalled-replication"
	// StalledElection: a connected quorum had no lasting leader.
	StalledElection Mechanism = "stalled-election"
	// UnlearnedTerm is like StalledElection, but a node of the quorum remained at least two terms behind another one, so
	// even the term of its pre-votes was too old.
	UnlearnedTerm Mechanism = "unlearned-term"
)
