package verdict

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// applyMistake handles a run whose system file has turned out to be wrong. Its results then begin with that mistake and
// have no violation, because the clients and the faults may have misunderstood the system.
func applyMistake(j *rundir.Judgement, events []histories.Event) {
	at := slices.IndexFunc(events, func(e histories.Event) bool {
		return e.Process == histories.Observer && e.F == histories.Mistaken
	})
	if at < 0 {
		return
	}
	all := []checkers.Result{{
		Checker: rundir.NeedSystemFile, Verdict: checkers.Unknown,
		Summary: "the system file has a mistake: " + events[at].Error,
	}}
	for _, r := range j.Results {
		if r.Checker == rundir.NeedSystemFile { // what else the file lacks may follow from the mistake
			continue
		}
		if r.Verdict == checkers.Invalid {
			r = checkers.Result{
				Checker: r.Checker, Verdict: checkers.Unknown, Took: r.Took,
				Summary: "this may follow from the mistake in the system file: " + r.Summary,
			}
		}
		all = append(all, r)
	}
	j.Results = all
	if !slices.Contains(j.Missing, rundir.NeedSystemFile) {
		j.Missing = append(j.Missing, rundir.NeedSystemFile)
	}
}
