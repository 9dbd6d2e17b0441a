package launch

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// otherExitsLimit is how long after the first exit during a start the other nodes may take to exit too.
const otherExitsLimit = 3 * time.Second

// EarlyExits compares the exits of the nodes before their cluster has served. It is safe for concurrent use.
type EarlyExits struct {
	mu       hooks.Mutex
	launched int
	// exits describes each exit by its status and the words of its cause.
	exits []string
}

func (e *EarlyExits) noteLaunch() {
	defer e.mu.Lock().Unlock()
	e.launched++
}

// Add notes an exit, and reports whether it is the first. cause is the line of the log that gives the reason, if any.
func (e *EarlyExits) Add(status, cause string) (isFirst bool) {
	defer e.mu.Lock().Unlock()
	e.exits = append(e.exits, status+": "+strings.Join(loglines.Words(cause), " "))
	return len(e.exits) == 1
}

// AwaitAlike waits briefly for the other nodes after an exit, and reports whether every node that was launched has
// exited in the same way. The setup has failed then, whatever the words of the exit are, because a bug that lets no
// node start would not have survived its author's first try.
func (e *EarlyExits) AwaitAlike(ctx context.Context, c clock.Clock) bool {
	ctx, cancel := c.WithTimeout(ctx, otherExitsLimit)
	defer cancel()
	for {
		complete, alike := e.compare()
		if complete || !alike {
			return alike
		}
		if !clock.Sleep(ctx, c, MinPause) {
			return false
		}
	}
}

func (e *EarlyExits) compare() (complete, alike bool) {
	defer e.mu.Lock().Unlock()
	differs := func(exit string) bool { return exit != e.exits[0] }
	return len(e.exits) >= e.launched, !slices.ContainsFunc(e.exits, differs)
}
