package verdict

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/workloads/application"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// ownRequests returns whether each request of an application has worked. One with a wrong path would only make the test
// weaker, because "not found" is an answer too.
func (t *trial) ownRequests() rundir.Features {
	features := make(rundir.Features)
	failures := make(map[string]int)
	serves := false // the latest change has succeeded, so an error is not that of an outage
	for i := range t.operations {
		op := &t.operations[i]
		name := application.RequestOf(op)
		feature := "request " + name
		switch {
		case name == "":
			continue
		case application.HasWorked(op):
			features[feature] = rundir.Feature{Worked: 1}
		case features[feature].Worked > 0:
		case op.Type == histories.OK || op.Refused || serves && !answers.Lost.MatchString(op.Error):
			failures[name]++
			if failures[name] >= minSample {
				doubt := fmt.Sprintf("the request %s has not worked in %d attempts, so correct it or its rules; the last "+
					"result was: %s", name, failures[name], cmp.Or(op.Error, "not found"))
				features[feature] = rundir.Feature{Doubted: 1, Doubt: doubt}
			}
		}
		if isUpdate(*op) {
			serves = op.Type == histories.OK
		}
	}
	return features
}

// noteUncompared lists the states, fields and situations that the comparisons have left out. A search does not repeat
// the situations, because its other tests may have reached them.
func (t *trial) noteUncompared(j *rundir.Judgement) {
	states := evidence.Observations(t.events, evidence.MachinesEvent, evidence.StatesUncompared, evidence.TablesEmpty)
	for _, e := range append(states, evidence.Observations(t.events, evidence.AnswersEvent)...) {
		switch {
		case slices.Contains(j.Notes, e.Error):
		case e.Key == evidence.AnswersLeftOut || e.F == evidence.MachinesEvent:
			j.Notes = append(j.Notes, e.Error)
			j.Caveats = append(j.Caveats, e.Error)
		case e.Key == evidence.AnswersUntested:
			j.Notes = append(j.Notes, e.Error)
		}
	}
}

// notePairs names the requests behind a violation, or else which lost changes and stale reads the run would not
// have noticed.
func (t *trial) notePairs(j *rundir.Judgement) {
	if suspected := pairs.Suspicions(t.events, t.Facts.Controls); len(suspected) > 0 {
		j.Notes = append(j.Notes, suspected[0].Error)
	}
	keys := []string{pairs.Remark, pairs.Caveat, pairs.Unjudged, pairs.Stale, pairs.Full, pairs.Incomplete}
	for _, e := range pairs.Events(t.events, keys...) {
		if j.Status == rundir.StatusInvalid || slices.Contains(j.Notes, e.Error) {
			continue
		}
		j.Notes = append(j.Notes, e.Error)
		if e.Key != pairs.Remark {
			j.Caveats = append(j.Caveats, e.Error)
		}
	}
}
