package search

import (
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/plankey"
)

// librarySnapshots has the values of --library-snapshots that the drawn tests get in turn, beginning with the second
// one. Some tests leave the program as it is, because frequent snapshots hide the bugs of long logs. The number of
// values has no common divisor with [basicEvery], so each kind of test gets all of them.
var librarySnapshots = []int{0, 20, 50, 10, 0, 100, 1000}

// lowerSnapshots sets that flag for a user's program on a library with hooks. The built-in nodes have their own
// settings.
func (s *search) lowerSnapshots(plan *harness.Plan, entries int) {
	if s.hasMachines.Load() && s.Plan.SystemFile != "" && !s.set[plankey.LibrarySnapshots] {
		plan.LibrarySnapshots = entries
	}
}
