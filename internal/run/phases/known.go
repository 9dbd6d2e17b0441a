package phases

import (
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

const (
	// KnownExitPause is the time from an exit with a known finding until the process is started again.
	KnownExitPause = 200 * time.Millisecond
	// KnownExitExcuse is the excuse of such an exit in the history. It follows the word "exited".
	KnownExitExcuse = "with a known finding"
)

// IsKnownExit reports whether an exit is one of the known findings.
func (p *Plan) IsKnownExit(exit *histories.Exit) bool {
	return p.Known.HasCrashes() && p.Known.Has(known.Crash, checkers.ExitText(exit))
}
