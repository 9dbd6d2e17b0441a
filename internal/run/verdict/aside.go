package verdict

import (
	"strings"

	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/run/aside"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// setAsideIn returns what a run has set aside before there was a finding.
func setAsideIn(run *rundir.Run) []aside.Observation {
	if run.History == nil {
		return nil
	}
	return aside.In(run.History.Events)
}

// noteSetAside tells the reader of a run without a violation what was not judged. A control only shows that a behaviour
// needs no fault, and a bug may still hide behind that behaviour, so the headline names it too.
func noteSetAside(j *rundir.Judgement, all []aside.Observation) {
	if j.Status == rundir.StatusInvalid {
		return
	}
	for _, o := range all {
		if !strings.Contains(j.Headline, o.String()) {
			j.Notes = append(j.Notes, "set aside: "+o.String())
		}
		if o.Ground == grounds.Control {
			j.Habits = append(j.Habits, o.Subject)
		} else if o.Ground.Suffices() {
			j.Caveats = append(j.Caveats, "set aside: "+o.Subject)
		}
	}
	if j.Status == rundir.StatusValid && len(j.Habits) > 0 {
		j.Headline = strings.TrimSuffix(j.Headline, ".") + "; " + aside.DescribeHabits(j.Habits) + "."
	}
}
