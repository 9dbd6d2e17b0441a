package nightly

import (
	"context"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/results"
)

// addAssertions records which assertions for Antithesis a run reached. It must be called before the cleaner can trim
// the run. An unreadable output is reported by the run itself.
func (j *job) addAssertions(ctx context.Context, run *results.NightRun) {
	if run.Path == "" {
		return
	}
	all, err := harness.Assertions(ctx, j.directoryOf(run))
	if err != nil {
		return
	}
	system := strings.TrimSpace(run.System + " " + run.Release)
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, a := range all {
		if a.MustHit {
			addAssertion(j.record, results.NightAssertion{
				System: system, Type: a.Type, Message: a.Message, Place: a.Place, Reached: a.Reached,
			})
		}
	}
}

// addAssertion adds an assertion, or what another run adds to it.
func addAssertion(n *results.Night, a results.NightAssertion) {
	same := func(b results.NightAssertion) bool {
		return b.System == a.System && b.Type == a.Type && b.Message == a.Message
	}
	if i := slices.IndexFunc(n.Assertions, same); i >= 0 {
		n.Assertions[i].Reached = n.Assertions[i].Reached || a.Reached
		return
	}
	n.Assertions = append(n.Assertions, a)
}
