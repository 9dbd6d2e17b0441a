package search

import (
	"github.com/capsize-raft/capsize/internal/run/checks/statuses"
	"github.com/capsize-raft/capsize/internal/run/plankey"
)

// learnIndexes notes what a test has found against the indexes in the statuses. Once they are refuted, the plans of all
// later tests ignore them, because such a test could accept them by chance. A bug or an overloaded machine can also
// delay the indexes, and so refutes nothing.
func (s *search) learnIndexes(o *outcome) {
	why, isRefuted := statuses.Misread(o.run.History)
	switch {
	case why == "" || o.violation(nil) != nil:
	case !isRefuted || o.wasOverloaded || s.set[plankey.IgnoreIndexes]:
		s.indexWarning.Do(func() {
			s.warn("indexes", "`last` and `commit` in `status` count only in the tests that show what they mean, and one "+
				"did not: "+why)
		})
	case s.ignoresIndexes.CompareAndSwap(false, true):
		s.warn("indexes", "`last` and `commit` in `status` are not judged from now on, because they lag or may mean "+
			"something else: "+why)
	}
}
