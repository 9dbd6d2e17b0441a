package verdict

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// setAsideIn returns what a run has set aside before there was a finding, with the answers of its controls.
func setAsideIn(run *rundir.Run) []aside.Observation {
	if run.History == nil {
		return nil
	}
	return pairs.SetAsideIn(run.History.Events, run.Facts.Controls)
}

// noteSetAside tells the reader of a run without a violation what was not judged.
func noteSetAside(j *rundir.Judgement, all []aside.Observation) {
	if j.Status == rundir.StatusInvalid {
		return
	}
	var noted []string
	for _, o := range all {
		// The verdict line names only the first subject, and has no evidence.
		isInVerdict := strings.Contains(j.Headline, o.String()) ||
			j.Status == rundir.StatusValid && len(all) == 1 && o.QualifiesVerdict() && o.String() == o.Subject
		if !isInVerdict && !slices.Contains(noted, o.Summary()) {
			noted = append(noted, o.Summary())
			j.Notes = append(j.Notes, aside.Prefix+o.String())
		}
		switch {
		case !o.Ground.Suffices():
		case o.QualifiesVerdict():
			j.SetAside = lists.Union(j.SetAside, []string{o.Summary()})
		default:
			j.Caveats = append(j.Caveats, aside.Prefix+o.Summary())
		}
	}
	if j.Status == rundir.StatusValid && len(j.SetAside) > 0 {
		j.Headline = strings.TrimSuffix(j.Headline, ".") + "; " + aside.Describe(j.SetAside) + "."
	}
}
