package checkers

import (
	"cmp"
	"strings"
)

// Need names what a checker lacked in order to check everything that it can.
type Need string

const (
	NeedTraces       Need = "traces"
	NeedLeaders      Need = "leaders"
	NeedStates       Need = "states"
	NeedLogs         Need = "logs"
	NeedRevisions    Need = "revisions"
	NeedAssertions   Need = "assertions"
	NeedServeLimit   Need = "serve-limit"
	NeedMoreClients  Need = "more-clients"
	NeedLongerFaults Need = "longer-faults"
	NeedStalledDisk  Need = "stalled-disk"
	NeedMoreWrites   Need = "more-writes"
	NeedErrors       Need = "expected-errors"
	NeedIndexes      Need = "indexes"
	NeedSnapshots    Need = "snapshots"
	NeedLease        Need = "lease"
	NeedReads        Need = "reads"
)

var needAdvice = map[Need]string{
	NeedTraces:       "traces of the protocol (`trace` in a system file)",
	NeedLeaders:      "leaders with their terms (`leader-line` or `status.consistent` in a system file)",
	NeedStates:       "the nodes' states (`state` in a system file)",
	NeedLogs:         "the nodes' logs",
	NeedRevisions:    "revisions in the answers (`revision` in a system file)",
	NeedAssertions:   "assertions by an SDK of Antithesis",
	NeedServeLimit:   "a time limit (--serve-within)",
	NeedMoreClients:  "a client for each node (--concurrency)",
	NeedLongerFaults: "faults or pauses between them that last longer than --serve-within",
	NeedStalledDisk:  "the promise to replace a leader whose disk hangs (`survives: [stalled-disk]` in a system file)",
	NeedMoreWrites:   "more writes (--rate, --time-limit)",
	NeedErrors:       "the errors that the system documents (`expected-errors` in a system file)",
	NeedIndexes:      "the last index and the commit index of each node (`last` and `commit` in `status`)",
	NeedSnapshots:    "a restart from snapshots (a low threshold in `start`, or an action in `maintenance`)",
	NeedReads:        "requests that show the state (`client.reads` in a system file)",
	NeedLease:        "the time for which a lock is held (`client.lock.lease` in a system file)",
}

// Advice returns what a user must provide, as the object of "needs". For a need that this package does not define, it
// returns the need itself, so a checker of another package can describe its own.
func (n Need) Advice() string {
	if advice, known := needAdvice[n]; known {
		return advice
	}
	return string(n)
}

// Needed returns what the user of the run must provide for the check, as the object of "needs".
func (r Result) Needed() string { return cmp.Or(r.Advice, r.Needs.Advice()) }

// NotChecked is the prefix of the summary of a checker without input from the system.
const NotChecked = "not checked: "

// Skipped reports whether the checker had no input. Checkers of other programs that were written before Result.Skip
// existed declare that by the prefix [NotChecked] alone, so the prefix still counts.
func (r Result) Skipped() bool {
	return r.Verdict == Valid && (r.Skip || strings.HasPrefix(r.Summary, NotChecked))
}

// Skipped returns the result of a checker without input. The evidence may be nil.
func Skipped(need Need, why string, evidence Evidence) Result {
	return Result{Verdict: Valid, Summary: NotChecked + why, Skip: true, Needs: need, Evidence: evidence}
}
