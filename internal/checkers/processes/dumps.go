package processes

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// These patterns match the first line of a dump of Go or Java, and the lines of its stacks.
var (
	dumpStart = lazy.Compile(`^(SIGQUIT: quit$|Full thread dump )`)
	stackLine = lazy.Compile(`^(goroutine \d+ |created by |\t|".*" |\S+\(.*\)$)`)
)

// requestedDump recognizes the stacks that the nemesis has requested from a node which did not stop. A pattern of the
// user may forbid stacks, but the node is not to blame for these.
type requestedDump struct{ wasRequested, hasBegun bool }

func newRequestedDump(run *checkers.Run, node string) *requestedDump {
	hasHung := func(e histories.Event) bool { return e.Fault != nil && e.Fault.Hung == node }
	return &requestedDump{wasRequested: slices.ContainsFunc(run.History, hasHung)}
}

// has reports whether the next line of the log belongs to such a dump.
func (d *requestedDump) has(line string) bool {
	if d.wasRequested && dumpStart.MatchString(line) {
		d.hasBegun = true
		return true
	}
	return d.hasBegun && stackLine.MatchString(line)
}
