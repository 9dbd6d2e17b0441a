package checkers

import (
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// Live checks a run in progress. Its alarms are definite; without an alarm the checkers of the finished run decide.
type Live interface {
	// Event takes the next event of the history, in order of index. It returns an alarm at the first event that violates
	// the property, or as soon after it as the violation is certain, and nil otherwise.
	Event(e *histories.Event) *Alarm
	// Unjudged returns the reasons why parts of the history are no longer checked, such as an exceeded budget.
	Unjudged() []string
}

// LiveChecker is a checker that can also check a run in progress.
type LiveChecker interface {
	Checker
	Live() Live
}

// AlarmOf returns the violation of a result for the events of a run so far. It returns false if there is none, or if a
// fault explains it: see [Result.EffectiveVerdict].
func AlarmOf(run *Run, r *Result) (alarm Alarm, raised bool) {
	if r.EffectiveVerdict() != Invalid || len(run.History) == 0 {
		return alarm, false
	}
	now := run.History[len(run.History)-1].Time
	at := now
	switch e := r.Evidence.(type) {
	case *ExitsEvidence:
		for _, end := range slices.Backward(e.Ends) {
			if end.Excused == "" {
				at = end.Time
			}
		}
	case *InvariantsEvidence:
		if v := e.Report.Violations[0]; len(v.Events) > 0 {
			first := v.Events[0]
			at = min(now, ClocksOf(run).Moment(first.Owner, time.Unix(0, first.Time), run.Started))
		}
	}
	why, _, _ := strings.Cut(r.Summary, "\n") // The last lines of a process's log are left out.
	return Alarm{Checker: r.Checker, At: max(0, at), Why: why}, true
}

// Alarm is a violation that was found during a run.
type Alarm struct {
	Checker string `json:"checker"`
	Key     string `json:"key,omitempty"`
	// At is the time of the event that violated the property.
	At  time.Duration `json:"at"`
	Why string        `json:"why"`
}
