package rules

import (
	"cmp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// One bug usually fails the scripts of many rules. This file groups those failures, so that each bug is described once,
// by its simplest script.

// Failure describes a failed run by the facts that distinguish its bug from other bugs.
type Failure struct {
	// Rule names the script that was run. It is empty for a run of the calibration.
	Rule string
	// InSituation is true if the situation of the rule had occurred.
	InSituation bool
	// Symptom is the kind of the failure, such as "lost-write".
	Symptom string
	// Exit is the message with which a node has exited, or "" if none has.
	Exit string
	// LastWords has the words of the last line that a node has logged before it hung, or "" if none has hung.
	LastWords string
	// Mechanism is the way in which the bug has done its harm, or "" if the run does not show that.
	Mechanism evidence.Mechanism
	// Circumstances are what the run had done to the cluster, as in [CircumstancesAt].
	Circumstances []string
	// Moves counts the moves of the script's first attempt.
	Moves int
}

// rulesAgainst has, for each mechanism, the rules that exist to prevent it. It decides which of several failures is
// described, and to which rules [Rule.unjudgedRivals] applies.
var rulesAgainst = map[evidence.Mechanism][]string{
	evidence.CommitWithoutMajority: {
		"commit-needs-majority", "half-commits-nothing", "learner-does-not-count", "one-change-at-a-time",
		"new-leader-commits-first",
	},
	evidence.StaleMatchIndex:    {"progress-is-reset"},
	evidence.OverwrittenRequest: {"overwritten-request"},
	evidence.OldEntryCounted:    {"old-entries-not-counted"},
	evidence.OutdatedLeader:     {"vote-for-complete-log", "vote-for-newer-log", "late-vote", "votes-do-not-add-up"},
	evidence.EntryRemoved:       {"overtaken-append", "late-append"},
	evidence.OldLeaderAccepted:  {"old-leader-is-rejected"},
	evidence.Unsynced: {
		"log-survives-power-loss", "follower-syncs-first", "leader-syncs-first", "failed-sync",
	},
	evidence.UnsyncedSnapshot:  {"snapshot-is-durable"},
	evidence.LostAtRestart:     {"log-survives-restart", "repair-survives-restart"},
	evidence.InstalledSnapshot: {"snapshot-is-complete", "snapshot-replaces-log"},
	evidence.NotApplied:        {"log-is-repaired", "commit-only-matching"},
	evidence.UnconfirmedRead: {
		"deposed-leader-read", "paused-leader-read", "follower-read", "lease-survives-restart",
		"lease-counts-from-request", "transfer-ends-lease",
	},
	evidence.ClockLease:  {"lease-ignores-wall-clock"},
	evidence.EarlyRead:   {"new-leader-read", "follower-read", "restarted-node-read"},
	evidence.DeniedWrite: {"open-request-not-denied", "replaced-write-not-denied", "failed-sync"},
	evidence.RepeatedWrite: {
		"request-applied-once", "repeat-at-new-leader", "repeat-after-restart", "repeat-after-snapshot",
	},
	evidence.TwoLeaders: {
		"minority-elects-nobody", "one-vote-per-term", "vote-survives-timeout", "late-vote", "votes-do-not-add-up",
	},
	evidence.ForgottenVote:      {"vote-survives-restart", "vote-survives-power-loss", "term-survives-restart"},
	evidence.ForgottenTerm:      {"term-survives-restart"},
	evidence.FailedStart:        {"log-survives-restart", "torn-write", "snapshot-is-durable", "crash-during-snapshot"},
	evidence.StalledReplication: {"follower-catches-up", "log-is-repaired", "lost-append"},
	evidence.StalledElection:    {"leader-is-replaced", "candidate-learns-term"},
	evidence.UnlearnedTerm:      {"candidate-learns-term"},
}

// generalForm maps a mechanism to the more general one of which it is a special case.
var generalForm = map[evidence.Mechanism]evidence.Mechanism{
	evidence.StaleMatchIndex:  evidence.CommitWithoutMajority,
	evidence.UnsyncedSnapshot: evidence.Unsynced,
	evidence.ClockLease:       evidence.UnconfirmedRead,
	evidence.ForgottenVote:    evidence.TwoLeaders,
}

// isOfCalibration reports whether the failed run was one of the calibration, which plays no script.
func (f Failure) isOfCalibration() bool { return f.Rule == "" }

// fitsRule reports whether the failure is the one that its rule exists to prevent.
func (f Failure) fitsRule() bool {
	return f.InSituation && slices.Contains(rulesAgainst[f.Mechanism], f.Rule)
}

// yieldsTo reports whether another failure should be described instead of this one, because it shows the same bug under
// the rule that exists to prevent it. A failure of the calibration without any fault yields to none, because it proves
// that the bug needs no special situation.
func (f Failure) yieldsTo(other Failure) bool {
	switch {
	case f.fitsRule() || !other.fitsRule():
		return false
	case f.isOfCalibration():
		return len(f.Circumstances) > 0 && f.Symptom == other.Symptom
	}
	return f.Mechanism == other.Mechanism
}

// isOffTopic reports whether the script of a rule about reads has lost a write, which no such rule exists to prevent.
func (f Failure) isOffTopic() bool {
	// A failure of the calibration has no rule, and the zero rule is not about reads.
	rule, _ := Named(f.Rule)
	return rule.Reads && f.Symptom == string(checkers.LostWrite)
}

// CircumstancesAt returns what a run had done to its cluster by some time, besides cutting links, which every script
// does. A bug that shows under some circumstances is expected to show under more of them too.
func CircumstancesAt(history []histories.Event, at time.Duration) (all []string) {
	for i := 0; i < len(history) && history[i].Time <= at; i++ {
		for _, name := range circumstancesOf(&history[i]) {
			all = lists.AppendNew(all, name)
		}
	}
	return all
}

// circumstancesOf returns the circumstances that a single event brings about.
func circumstancesOf(e *histories.Event) []string {
	isOfScript := e.F == evidence.ScriptEvent
	switch {
	case isOfScript && e.Key == evidence.ScriptLeftOpen:
		return []string{"open writes"}
	case isOfScript && e.Key == evidence.ScriptSnapshot:
		return []string{"snapshot"}
	case e.Fault != nil && e.Fault.Phase == histories.TookEffect:
		return circumstancesOfFault(e.Fault)
	}
	return nil
}

// circumstancesOfFault returns the circumstances that a fault brings about, possibly with duplicates. A fault also
// counts as each simpler fault that it includes, so a power failure is a kill too.
func circumstancesOfFault(fault *histories.Fault) (names []string) {
	about := schedule.Planned{Fault: fault.Name}.About()
	if about.Effect.CutsLinks {
		return nil
	}
	if about.Effect.Process == histories.ProcessEnded {
		names = append(names, "kill")
	}
	if about.LosesUnsynced != nil && about.LosesUnsynced(fault.Params) {
		names = append(names, "power-failure")
	}
	names = append(names, fault.Name)
	if kind := fault.Params["kind"]; kind != "" {
		names = append(names, fault.Name+" "+kind)
	}
	return names
}

// Bug is a group of failures with one cause. Its numbers are indexes into the argument of [Bugs].
type Bug struct {
	// Shown is the failure that is to be described.
	Shown int
	// Repeats has the other failures that the bug explains.
	Repeats []int
}

// Bugs groups failures by their bugs, in the order in which a person should read them. A failure of the calibration
// comes first if it also explains the failure of a script. The simplest scripts follow. The runs that failed outside of
// any situation come last, because their stories say least.
func Bugs(failures []Failure) (bugs []Bug) {
	// Add each failure to the first bug that explains it, or else begin a new bug.
	for _, i := range rankFailures(failures) {
		known := slices.IndexFunc(bugs, func(bug Bug) bool { return failures[bug.Shown].explains(failures[i]) })
		if known < 0 {
			bugs = append(bugs, Bug{Shown: i})
		} else {
			bugs[known].Repeats = append(bugs[known].Repeats, i)
		}
	}

	// Move the bugs whose stories say least to the end.
	isInformative := func(bug Bug) bool {
		isOfScript := func(i int) bool { return !failures[i].isOfCalibration() }
		shown := failures[bug.Shown]
		calibrationExplainsScript := shown.isOfCalibration() && slices.ContainsFunc(bug.Repeats, isOfScript)
		return shown.InSituation || calibrationExplainsScript
	}
	slices.SortStableFunc(bugs, func(a, b Bug) int { return lists.TrueFirst(isInformative(a), isInformative(b)) })
	return bugs
}

// rankFailures returns the indexes of the failures, with those first that describe their bug best.
func rankFailures(failures []Failure) []int {
	order := make([]int, len(failures))
	for i := range order {
		order[i] = i
	}
	yields := func(f Failure) bool { return f.isOffTopic() || slices.ContainsFunc(failures, f.yieldsTo) }
	slices.SortFunc(order, func(i, j int) int {
		a, b := failures[i], failures[j]
		return cmp.Or(
			// A failure of the calibration shows that its bug needs no script.
			lists.TrueFirst(a.isOfCalibration() && !yields(a), b.isOfCalibration() && !yields(b)),
			// A rule can be blamed only if its situation had occurred, and only if no other rule suits the bug better.
			lists.TrueFirst(a.InSituation, b.InSituation),
			lists.TrueFirst(!yields(a), !yields(b)),
			// A failure with few circumstances can explain those that have more.
			len(a.Circumstances)-len(b.Circumstances),
			// Of equally simple failures, prefer the rule that exists to prevent the bug, and then the shorter story.
			lists.TrueFirst(a.fitsRule(), b.fitsRule()),
			a.Moves-b.Moves,
			// The rest only makes the order deterministic.
			cmp.Compare(a.Rule, b.Rule),
			i-j,
		)
	})
	return order
}

// explains reports whether the bug behind f would also cause the other failure. Equal symptoms are not enough, because
// most bugs end as a lost write. If a node has exited, the messages with which it exited decide.
func (f Failure) explains(other Failure) bool {
	// f is simpler if it comes from the calibration, or if the other failure had all of its circumstances.
	isSimpler := f.isOfCalibration() || !slices.ContainsFunc(f.Circumstances, func(circumstance string) bool {
		return !slices.Contains(other.Circumstances, circumstance)
	})
	haveMechanisms := f.Mechanism != "" && other.Mechanism != ""
	// The cases go from the strongest evidence to the weakest: the exits, the last words of a node that hangs, the
	// mechanisms, and at last the symptoms.
	switch {
	case f.Exit != "" || other.Exit != "":
		return f.Exit == other.Exit
	case f.LastWords != "" && f.LastWords == other.LastWords:
		// The nodes hang at the same place, by whichever way their scripts have led them there.
		return true
	case other.yieldsTo(f):
		// f shows the same bug under the rule that exists to prevent it, so f need not be simpler.
		return true
	case haveMechanisms && f.Mechanism == other.Mechanism:
		return isSimpler || other.isOffTopic()
	case haveMechanisms && f.Mechanism == generalForm[other.Mechanism]:
		// For example, a node that syncs nothing also loses its snapshot. This precedes the next case, because the
		// special form may well fit its own rule.
		return true
	case haveMechanisms && other.fitsRule():
		// A different mechanism is a bug of its own only if it is the one that its rule exists to prevent. Otherwise it
		// may be a late effect of the same bug.
		return false
	}
	return f.Symptom == other.Symptom && (isSimpler || other.isOffTopic())
}
