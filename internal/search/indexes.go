package search

import (
	"github.com/capsize-raft/capsize/internal/run/checks/statuses"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// learnIndexes notes what a test has found against the indexes in the statuses. Once they are refuted, the plans of all
// later tests ignore them, because such a test could accept them by chance. A bug or an overloaded machine can also
// delay the indexes, and so refutes nothing.
func (r *runner) learnIndexes(o *trial.Outcome) {
	why, isRefuted := statuses.Misread(o.Run.History)
	switch {
	case why == "" || o.Violation(nil) != nil:
	case !isRefuted || o.WasOverloaded || r.subject.Set[plankey.IgnoreIndexes]:
		r.indexWarning.Do(func() {
			r.ledger.warn("indexes", "`last` and `commit` in `status` count only in the tests that show what they "+
				"mean, and one did not: "+why)
		})
	case r.ignoresIndexes.CompareAndSwap(false, true):
		r.ledger.warn("indexes", "`last` and `commit` in `status` are not judged from now on, because they lag or "+
			"may mean something else: "+why)
	}
}
