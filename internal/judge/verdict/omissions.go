package verdict

import (
	"fmt"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// addOmission makes a run unknown that would be valid, although it has left out a check that the user has asked for.
// unusedSelector is the second result of [unmatched]. A user who accepts incomplete checks gets only the notes, and so
// do the runs that were saved when that was the default.
func (t *trial) addOmission(j *rundir.Judgement, unusedSelector string) {
	if t.options.AllowIncomplete || judging.Overall(j.Results) != checkers.Valid {
		return
	}
	omission := checkers.Result{Verdict: checkers.Unknown}
	switch {
	case t.Facts.Interrupted:
		omission.Checker = "interruption"
		omission.Summary = "the run was interrupted, so some of its checks may be missing"
	case unusedSelector != "":
		omission.Checker = rundir.NeedSystemFile
		omission.Summary = unusedSelector
		j.Missing = append(j.Missing, rundir.NeedSystemFile)
	case t.usage.swaps == 0 && t.usage.lostSwaps >= minSample:
		omission.Checker = "compare-and-swap"
		omission.Summary = fmt.Sprintf("%d compare-and-swaps got no answer while writes succeeded, and none got one, so "+
			"none was checked", t.usage.lostSwaps)
	default:
		return
	}
	j.Results = append(j.Results, omission)
}

// decideIncomplete applies the user's setting to the results of checkers that have no limits, and so only say that they
// are incomplete.
func decideIncomplete(results []checkers.Result, o Options) {
	for i, result := range results {
		if result.Incomplete {
			results[i] = checkers.Limits{AllowIncomplete: o.AllowIncomplete}.MarkIncomplete(result)
		}
	}
}
