// Package sources defines what a kind of test offers to a search. Each further file has one such source, and
// a large source has a subpackage.
//
// A source offers tests and learns from their outcomes, but it runs nothing. The [Scheduler] chooses among the offers
// of all sources. The search calls both from one goroutine, so a source needs no lock, and its tests need no cluster.
//
// To add a source, write a file with a type that implements [Source], like [Lifecycles]. Let its seeds depend on the
// shard, and keep them apart from those of other sources, because they name the runs. Test it with package
// subjecttest, and add it to the list in internal/search/driver.go.
package sources

import (
	"cmp"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A Source proposes the tests of one kind.
type Source interface {
	// Offers returns the tests that the source could make now.
	Offers() []Offer
	// Observe learns from the test of an offer, and says what becomes of its run. Several tests of a source
	// may run at a time, so their outcomes arrive in any order.
	Observe(o *trial.Outcome) Use
}

// A Reporter is a source with a fixed list of things to try.
type Reporter interface {
	// Report adds to the result what the source has tried, what it has left untried, and why. The search calls it after
	// its last test.
	Report(result *results.Exploration)
}

// Use says what the search does with the run of a test.
type Use int

const (
	// Count adds the test to the verdict of the search.
	Count Use = iota
	// Keep does not count the test, but keeps its run for a person to read.
	Keep
	// Discard removes a run that has tested nothing.
	Discard
)

// CountIfTested returns Count for a test that is decided or otherwise affects the result of the search, and Discard for
// any other.
func CountIfTested(o *trial.Outcome) Use {
	if o.Decided() || o.AffectsResult() {
		return Count
	}
	return Discard
}

// InterruptionOf returns what the test of a script adds to its line in a table such as [reports.Stages]. A test that
// the search has ended early adds nothing unless it has a result about its stage, because the table must show what is
// still untested.
func InterruptionOf(script rules.Rule, o *trial.Outcome) results.Interruption {
	failed := o.HasFailed()
	reach := script.ReachIn(o.Run.History)
	if failed {
		// Only what happened before the violation can have caused it. A script that needs a snapshot runs with settings
		// that make snapshots frequent, so the failure counts even if the run has not shown one yet.
		const mayHaveSnapshots = true
		reach = script.ReachAt(o.Run.History, trial.ViolationTime(o), mayHaveSnapshots)
	}
	hasFailedInStage := failed && reach.Why == ""
	switch {
	case hasFailedInStage:
		return results.Interruption{Tests: 1, Failed: 1}
	case o.Decided() && len(reach.Evidence) > 0:
		return results.Interruption{Tests: 1, Reached: 1, Evidence: mask.Lines(reach.Evidence[0])}
	case o.Decided() && reach.Unobserved != "":
		return results.Interruption{Tests: 1, Unconfirmed: 1, Why: mask.Lines(reach.Unobserved)}
	case !o.Interrupted:
		// The test has run to its end, but none of the results above applies.
		return results.Interruption{Tests: 1, Why: mask.Lines(cmp.Or(reach.Why, o.Title()))}
	}
	return results.Interruption{}
}
