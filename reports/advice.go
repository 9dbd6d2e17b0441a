package reports

import (
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/internal/judge/causes"
)

// describePlace continues the words "look at". It returns "" if the evidence points nowhere.
func describePlace(p causes.Place) string {
	text := strings.Replace(partWords[p.Part], "%s", p.Detail, 1)
	for _, aspect := range aspectWords {
		if p.Aspects&aspect.kind != 0 {
			text += aspect.words
		}
	}
	switch {
	case p.AfterLine != "":
		return andAt(fmt.Sprintf("what follows the code that logs %q", p.AfterLine), text)
	case p.AfterEvent != "":
		return andAt("what the nodes do after "+p.AfterEvent, text)
	}
	return text
}

// andAt joins two places, of which the second may be empty.
func andAt(first, second string) string {
	if second == "" {
		return first
	}
	return first + ", and at " + second
}

var aspectWords = []struct {
	kind  causes.Aspect
	words string
}{
	{causes.ChangedClock, ", and, since its clock was changed, whether that lease uses a monotonic clock"},
	{causes.LongPause, ", and whether that lease can outlast a pause"},
	{causes.UnsyncedVote, ", and for a missing fsync of the term and the vote"},
	{causes.ChangingMembers, ", also while the members change"},
}

// partWords has the words for each part of an implementation. %s stands for the detail of its place.
var partWords = map[causes.Part]string{
	causes.Stated:          "%s",
	causes.CalledFunction:  "%s, which the Raft library had called",
	causes.RestoreFunction: "what Snapshot and Persist save, and whether Restore rebuilds all that %s needs",
	causes.RecoverFunction: "what SaveSnapshot saves, and whether RecoverFromSnapshot rebuilds all that %s needs",
	causes.FalseRefusals:   "where the node, or its client, takes an error for proof that a request had no effect",
	causes.Redirects: "whether a node redirects a request that it has already proposed or forwarded; in a system" +
		" file, the statuses 307 and 308 mean not-leader unless a rule says otherwise",
	causes.StatesAndRetries: "whether both nodes have the same state, and how the state machine recognises a " +
		"request that it has already executed",
	causes.Retries: "how the state machine recognises a request that it has already executed",
	causes.RefusalsAndRetries: "whether a refused operation changes the state, and how the state machine " +
		"recognises a request that it has already executed",
	causes.MajorityOfWrite: "whether a write waits for a majority before it is acknowledged",
	causes.ReadConfirmation: "whether a node confirms a read with a majority before it answers, or else whether " +
		"its lease ends before another node can be elected, also after a transfer or a restart",
	causes.AppliedBeforeRead: "whether a read waits until its node has applied every acknowledged write, and " +
		"whether a write is acknowledged before its commit",
	causes.FirstCommit: "whether a new leader commits an entry of its own term before it answers a read",
	causes.RetriesInProof: "how the state machine recognises a request that it has already executed, since an " +
		"operation of the proof was sent again",
	causes.AcknowledgedWrite: "whether a write is acknowledged before its commit, and whether the state machine " +
		"keeps it",
	causes.Execution:        "how the state machine executes and repeats the operations of the proof",
	causes.WaitForCommit:    "whether the server waits for the commit of a change before it answers",
	causes.ApplyAfterCommit: "whether a leader applies an entry before its commit, and keeps it after it is replaced",
	causes.CommitCount:      "how many acknowledgements a leader needs for a commit",
	causes.SyncOfVote:       "whether the vote and the term are synced before a node answers, and restored at a start",
	causes.VoteCount:        "whether a candidate counts only votes of its current term, and a node votes once in a term",
	causes.DeterminismAndRestore: "whether applying an entry is deterministic, and whether a snapshot restores " +
		"the same state",
	causes.Determinism: "whether applying an entry is deterministic",
	causes.CatchUp: "how the log of a follower is repaired and catches up: nextIndex, snapshots and " +
		"their connections",
	causes.RejectedVotes:   "why votes are rejected, and what makes a leader step down or a follower campaign",
	causes.TermOfRejection: "whether the rejection of a vote or pre-vote makes the candidate adopt the higher term",
	causes.StepDown:        "whether a leader steps down when no quorum answers it, and why the others do not replace it",
	causes.Forwarding:      "how a follower passes on a request, and what it does if no answer comes",
	causes.SnapshotAtStart: "what a snapshot contains, and how a start restores it",
	causes.MemberChange:    "how a node applies a change of the members, and which members it then connects to and counts",
	causes.Compaction:      "how a node takes a snapshot and compacts its log",
	causes.SendingSnapshot: "how a leader sends a snapshot",
	causes.FailedSnapshot:  "what the nodes do after a snapshot has failed",
	causes.ReadAtInstallation: "whether a read waits until a snapshot is installed, and whether that can be " +
		"older than the state",
	causes.StateAfterInstallation: "the log, the term and the members of a follower after it has installed a " +
		"snapshot, and the leader's nextIndex then",
	causes.Installation: "how a follower installs a snapshot, and what remains of its log",
	causes.InstalledState: "what a snapshot contains, whether it replaces all of a follower's state, and whether" +
		" it can be older than that",
	causes.TornRecord: "whether a start accepts a torn record at the end of the log, and removes it before the " +
		"next append",
	causes.DiskError: "what a node does after an error of its disk, and what a start makes of the files",
	causes.SyncOfSnapshot: "whether a snapshot and its directory are synced before the log is compacted, and how" +
		" a start combines the two",
	causes.SnapshotAndLog: "what a snapshot contains, and how a start combines it with the log",
	causes.FilesAtStart:   "what is synced before a crash, and whether a start accepts a file that is empty or torn",
	causes.SyncOfLog: "whether the log, and the directory of a new file, are synced before a node acknowledges " +
		"an entry",
	causes.WritesBeforeAnswer: "what a node writes before it answers, and what a start restores",
	causes.MatchIndex:         "whether a new leader resets matchIndex, and ignores acknowledgements of earlier terms",
	causes.WaitingRequest:     "whether a waiting request checks the term of the entry applied at its index",
	causes.EarlierTerms:       "whether a leader commits entries of earlier terms by counting, as in figure 8",
	causes.OldAppends:         "whether a follower keeps its term, and rejects the appends of an earlier one",
	causes.LogComparison: "how voters compare logs (last term, then length), which votes a candidate counts, and" +
		" whether a voter has truncated the entry",
	causes.Truncation: "whether a follower truncates its log only at a conflict, even for a late message",
	causes.SyncOfNewFiles: "whether a snapshot or a new log file, and its directory, are synced before the old " +
		"log is removed",
	causes.WritesBeforeAcknowledgement: "what a node writes before it acknowledges an entry, and what a start restores",
	causes.FollowerCommit: "whether a follower commits only entries that match the leader's, and which it " +
		"truncates or skips",
	causes.CompactedLogComparison: "how voters compare logs, and whether a compacted log has the last index and " +
		"term of its snapshot",
	causes.RunningTerm: "where a running node sets its term, which no old message may lower, and which term it reports",
	causes.StoredVote:  "where a node stores, restores and clears its vote",
	causes.AcknowledgedAndTruncated: "which entries a follower acknowledges, and which messages make it truncate" +
		" its log",
	causes.DeterminismAndSnapshot: "whether applying an entry is deterministic, and what a snapshot restores",
	causes.NewMember:              "what a start reads from the disk, and which ID a new member gets",
	causes.AcknowledgedAndKept:    "which entries a follower acknowledges, and whether it keeps them",
	causes.JointMajorities:        "which majorities commit and elect while the members change",
	causes.CommitRule:             "when an entry counts as committed, and how voters compare logs",
}
