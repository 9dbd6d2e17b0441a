package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// The numbers of unmatched answers that are still stray.
const (
	maxStrayResults = 2
	maxStrayErrors  = 10
	answersPerStray = 100 // a long run may have one error in so many answers
)

// unmatchedAnswers counts the answers that matched no rule of the system file. Their operations are indeterminate, so
// no checker can object to them: without a rule for "not found", a lost write is never read.
type unmatchedAnswers struct {
	byStatus map[uint16]int // in the whole run
	// The rest is about the answers of nodes that had served since the last fault, while none was active.
	calm            int
	results, errors []*histories.Event
}

// isResult reports whether a status says that the request was executed.
func isResult(status uint16) bool {
	return answers.IsSuccess(int(status)) || answers.IsNotFound(int(status))
}

// describeStatus returns words such as "status 409" or "code NOT_FOUND".
func describeStatus(status uint16) string {
	return answers.StatusKey(int(status)) + " " + answers.StatusName(int(status))
}

func (t *trial) countUnmatched() unmatchedAnswers {
	u := unmatchedAnswers{byStatus: make(map[uint16]int)}
	for i := range t.events {
		e := &t.events[i]
		u.byStatus[e.Unmatched]++
		for _, attempt := range e.EarlierAttempts() {
			u.byStatus[attempt.Unmatched]++
		}
	}
	delete(u.byStatus, 0)
	if len(u.byStatus) == 0 {
		return u
	}
	for _, period := range t.calmPeriods() {
		u.addPeriod(period, t.options.Documented)
	}
	return u
}

// calmPeriods returns the parts of the history without an active fault.
func (t *trial) calmPeriods() (periods [][]histories.Event) {
	from := 0
	for _, fault := range t.timeline.Faults {
		if began := fault.Course.Events[0].Position; began > from {
			periods = append(periods, t.events[from:began])
		}
		end := fault.Course.Last(histories.Healed, histories.Missed)
		if !end.Happened() {
			return periods
		}
		from = max(from, end.Position)
	}
	return append(periods, t.events[from:])
}

// addPeriod counts the answers in a part of the history without faults. documented may be nil.
func (u *unmatchedAnswers) addPeriod(events []histories.Event, documented func(string) bool) {
	serves := make(map[string]bool)
	var streak []*histories.Event // the unmatched errors since the cluster last served
	var pairs histories.Pairing
	for i := range events {
		e := &events[i]
		invoke := pairs.Add(e)
		if invoke == nil {
			continue
		}
		u.calm++
		switch {
		case e.Type == histories.OK:
			serves[e.Node] = true
			// A stale read needs no leader, and an operation that began earlier may have met the former one.
			if len(streak) > 0 && !invoke.Stale && invoke.Time >= streak[0].Time {
				u.addStreak(streak, e.Time)
				streak = nil
			}
		case e.Unmatched == 0 || !serves[e.Node]:
		case documented != nil && documented(e.Error):
		case isResult(e.Unmatched):
			u.results = append(u.results, e)
		default:
			streak = append(streak, e)
		}
	}
	if len(streak) > 0 {
		u.addStreak(streak, histories.Forever)
	}
}

// minOutage is how long no request must succeed for an outage. A shorter pause is only the time between two requests.
const minOutage = 100 * time.Millisecond

// addStreak counts errors between which no request succeeded, until one did at end. Those of an outage count as one.
func (u *unmatchedAnswers) addStreak(streak []*histories.Event, end time.Duration) {
	if end-streak[0].Time >= minOutage {
		streak = streak[:1]
	}
	u.errors = append(u.errors, streak...)
}

// unmatchedResults implements [rundir.NeedAnswerRules].
func (t *trial) unmatchedResults() string {
	return describeUnmatched(t.unmatched.results, maxStrayResults, "ok, not-found or refused")
}

// unmatchedErrors implements [rundir.NeedErrorRules].
func (t *trial) unmatchedErrors() string {
	stray := max(maxStrayErrors, t.unmatched.calm/answersPerStray)
	return describeUnmatched(t.unmatched.errors, stray, "not-found, refused, not-leader, fail or unknown")
}

func describeUnmatched(answers []*histories.Event, stray int, meanings string) string {
	if len(answers) <= stray {
		return ""
	}
	first := answers[0]
	return fmt.Sprintf("%d answers could not be checked although no fault was active, first that to a %s on %s (%s): add "+
		"a rule that says whether the %s means %s", len(answers), first.F, first.Node, first.Error,
		describeStatus(first.Unmatched), meanings)
}

func (t *trial) noteUnmatched(j *rundir.Judgement) {
	counts := t.unmatched.byStatus
	if len(counts) == 0 {
		return
	}
	statuses := slices.SortedFunc(maps.Keys(counts), func(a, b uint16) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	describe := func(status uint16) string {
		return fmt.Sprintf("%d with the %s", counts[status], describeStatus(status))
	}
	const meaning = "matched no rule of the system file, and count as indeterminate"
	j.Notes = append(j.Notes, "some answers "+meaning+": "+lists.Join(statuses, ", ", describe))
	for _, status := range statuses {
		j.Caveats = append(j.Caveats, fmt.Sprintf("answers with the %s %s", describeStatus(status), meaning))
	}
}
