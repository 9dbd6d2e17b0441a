package search

import (
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/run/checks/statuses"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// learnIndexes checks whether a test has shown that the log indexes in the statuses of the nodes are unreliable. If so,
// it makes all later tests ignore the indexes, because one of them could trust them by chance. A bug or an overloaded
// machine can delay the indexes too, so a test with either one proves nothing.
func (r *runner) learnIndexes(o *trial.Outcome) {
	why, isRefuted := statuses.Misread(o.Run.History)
	switch {
	case why == "" || o.Violation(nil) != nil:
		// The indexes were fine, or the violation explains them.
	case !isRefuted || o.WasOverloaded || r.subject.Set[plankey.IgnoreIndexes]:
		// The doubt does not suffice to ignore the indexes, or the user has decided that, so there is only a warning.
		r.indexWarning.Do(func() {
			r.ledger.warn("indexes", "`last` and `commit` in `status` count only in the tests that show what they "+
				"mean, and one did not: "+why)
		})
	case r.ignoresIndexes.CompareAndSwap(false, true):
		r.ledger.warn("indexes", "`last` and `commit` in `status` are not judged from now on, because they lag or "+
			"may mean something else: "+why)
	}
}
