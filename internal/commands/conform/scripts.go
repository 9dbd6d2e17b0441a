package conform

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/script/rules"
)

// played is the run of a script.
type played struct {
	History []histories.Event
	// Headline says why the script has not been played to its end, if the history has no such attempt.
	Headline string
	// Keep saves the run among the user's runs, and returns the path of its report.
	Keep func() (report string, err error)
}

// playScripts tests the guarantees that are scripts, each of which play runs on a new cluster. earlier has the findings
// of [checkTarget]. Only the script itself decides, because a system that is not linearizable may still be described
// correctly.
func playScripts(
	ctx context.Context, earlier []Finding, play func(name string) (played, error), report func(Finding),
) error {
	for _, script := range rules.Conformance {
		played, err := play(script.Name)
		if err != nil || ctx.Err() != nil {
			return cmp.Or(ctx.Err(), err)
		}
		f := Finding{Guarantee: script.Name, Meaning: strings.ToLower(script.Statement)}
		f.Outcome, f.Seen = judgeScript(played)
		f.blame(script.Name, earlier)
		if f.Outcome == Broken {
			f.Report, err = played.Keep()
		}
		report(f)
		if err != nil {
			return err
		}
	}
	return nil
}

func judgeScript(played played) (Outcome, string) {
	attempts := evidence.Attempts(played.History)
	if move, found := evidence.FirstMove(attempts, evidence.ScriptForbidden); found {
		return Broken, move.Text
	}
	if move, found := evidence.FirstMove(attempts, evidence.ScriptConfirmed); found {
		return Kept, move.Text
	}
	if move, found := evidence.FirstMove(attempts, evidence.ScriptUnobserved); found {
		return Untested, move.Text
	}
	hasMissed := func(e histories.Event) bool { return e.Fault != nil && e.Fault.Phase == histories.Missed }
	switch {
	case len(attempts) == 0 || attempts[0].Why == "":
		return Untested, played.Headline
	case slices.ContainsFunc(played.History, hasMissed):
		return Untested, attempts[0].Why
	}
	return Broken, attempts[0].Why // The cluster did not serve.
}
