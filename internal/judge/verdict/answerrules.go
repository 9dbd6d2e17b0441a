package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// A few errors without a rule are allowed, because an error claims nothing about the data. A result does.
const (
	maxStrayErrors  = 10
	answersPerStray = 100 // a long run may have one error in so many answers
)

// unmatchedAnswers counts the answers that matched no rule of the system file. Their operations are indeterminate, so
// no checker can object to them: without a rule for "not found", a lost write is never read.
type unmatchedAnswers struct {
	byStatus map[uint16]int // in the whole run
	// missing has the reads that were answered with "not found" at any time. Each of them may show a lost write.
	missing []*histories.Event
	// The rest is about the answers of nodes that had served since the last fault, while none was active.
	calm            int
	results, errors []*histories.Event
}

// isResult reports whether a status says that the request was executed, or may hide such an answer.
func isResult(status uint16) bool {
	return answers.IsSuccess(int(status)) || answers.IsNotFound(int(status)) || status == answers.Malformed
}

// unreadAnswers describes the answers for which no rule can be written, and says what to do about them.
var unreadAnswers = map[uint16]struct{ name, remedy string }{
	answers.Malformed: {"wrong form", "correct the server, or match that error in `expected-errors`"},
	answers.Incomplete: {
		"body missing or cut", "let the server state its length and send all of it, or match that error in `expected-errors`",
	},
}

// describeStatus returns words such as "status 409" or "code NOT_FOUND".
func describeStatus(status uint16) string {
	if unread, is := unreadAnswers[status]; is {
		return unread.name
	}
	return answers.StatusKey(int(status)) + " " + answers.StatusName(int(status))
}

func (t *trial) countUnmatched() unmatchedAnswers {
	u := unmatchedAnswers{byStatus: make(map[uint16]int)}
	for i := range t.events {
		e := &t.events[i]
		u.byStatus[e.Unmatched]++
		if e.F == "read" && answers.IsNotFound(int(e.Unmatched)) && !t.isDocumented(e.Error) {
			u.missing = append(u.missing, e)
		}
		for _, attempt := range e.EarlierAttempts() {
			u.byStatus[attempt.Unmatched]++
		}
	}
	delete(u.byStatus, 0)
	if len(u.byStatus) == 0 {
		return u
	}
	for _, period := range t.calmPeriods() {
		u.addPeriod(period, t.isDocumented)
	}
	return u
}

func (t *trial) isDocumented(text string) bool {
	return t.options.Documented != nil && t.options.Documented(text)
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

// addPeriod counts the answers in a part of the history without faults.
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
		case documented(e.Error):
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
	return cmp.Or(
		describeUnmatched(t.unmatched.results, whileCalm, "ok, not-found or refused"),
		describeUnmatched(t.unmatched.missing, "", "not-found or unknown"))
}

// unmatchedErrors implements [rundir.NeedErrorRules].
func (t *trial) unmatchedErrors() string {
	if len(t.unmatched.errors) <= max(maxStrayErrors, t.unmatched.calm/answersPerStray) {
		return ""
	}
	return describeUnmatched(t.unmatched.errors, whileCalm, "not-found, refused, not-leader, fail or unknown")
}

const whileCalm = " although no fault was active"

func describeUnmatched(answers []*histories.Event, when, meanings string) string {
	if len(answers) == 0 {
		return ""
	}
	first := answers[0]
	remedy := cmp.Or(unreadAnswers[first.Unmatched].remedy,
		"add a rule that says whether the "+describeStatus(first.Unmatched)+" means "+meanings)
	return fmt.Sprintf("%s could not be checked%s, first that to a %s on %s (%s): %s",
		words.Plural(len(answers), "answer"), when, first.F, first.Node, first.Error, remedy)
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
