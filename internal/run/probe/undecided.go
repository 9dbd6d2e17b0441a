package probe

import (
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
)

// ErrUndecided means that a demand has no result. By itself it is only for a demand that was never made in full,
// because the run has ended or because the system has no request for it. If the system has had its time and has not
// met the demand, use [Undecided], which needs an excuse.
var ErrUndecided = errors.New("the probe is incomplete")

// ErrNoClient means that a request was never sent, because its client did not start.
var ErrNoClient = Undecided(
	grounds.ByGuess("unstarted-client", "let the client start sooner, or raise --recovery-limit"),
	"a client for a demand did not start", "")

// ErrStuckClient means that a client has ignored its timeout. The client may be broken, but it may also wait for a node
// that hangs.
var ErrStuckClient = Undecided(
	grounds.ByGuess("stuck-client", "let the client return when its request times out"),
	"a client for a demand did not return", "")

// undecided is an [ErrUndecided] with the arguments of [Env.SetAside].
type undecided struct {
	excuse          grounds.Excuse
	subject, detail string
}

// Undecided returns the error of a demand that was not met, but whose failure has an excuse. It wraps [ErrUndecided],
// and [Demands.Record] sets it aside.
func Undecided(excuse grounds.Excuse, subject, detail string) error {
	return &undecided{excuse: excuse, subject: subject, detail: detail}
}

func (u *undecided) Error() string {
	if u.detail == "" {
		return fmt.Sprintf("%s: %s", ErrUndecided, u.subject)
	}
	return fmt.Sprintf("%s: %s (%s)", ErrUndecided, u.subject, u.detail)
}

func (*undecided) Unwrap() error { return ErrUndecided }

// SetAsideUndecided records the excuse of an error from [Undecided]. It ignores other errors.
func (e *Env) SetAsideUndecided(err error) {
	if u, hasExcuse := errors.AsType[*undecided](err); hasExcuse {
		e.SetAside(u.excuse, u.subject, u.detail)
	}
}

// StillAdvances returns the error for a node that has not reached an index in time, but has recently come closer to it.
func StillAdvances(node string, reached, goal uint64) error {
	detail := fmt.Sprintf("%s is at %d of %d", node, reached, goal)
	return Undecided(grounds.ByFact("slow-progress"), "a node has not caught up in time, but still advances", detail)
}

var silence = grounds.ByGuess("silent-node", "correct that request in the system file, or raise --recovery-limit")

// SilentNode returns the error for a node of the healed cluster that does not answer the request which a key of the
// system file describes. Such a node may merely be slow, but it may also hang.
func SilentNode(node, key string, err error) error {
	return Undecided(silence, "a node of the healed cluster does not answer "+key, fmt.Sprintf("%s: %s", node, err))
}

// IsSilent reports whether an error comes from [SilentNode].
func IsSilent(err error) bool {
	u, hasExcuse := errors.AsType[*undecided](err)
	return hasExcuse && u.excuse == silence
}

// SetAsideStaleRead records that a read of a check has missed an acknowledged write, although the check does not take
// the write for lost. The history lacks such reads, so no checker of the workload could object to them.
func (e *Env) SetAsideStaleRead(detail string) {
	excuse := grounds.ByGuess("stale-probe", "if reads may be stale, add `consistency: sequential` to the system file")
	if !e.ReadsAreLatest() || e.Known.Has(string(checkers.StaleRead), "") {
		excuse = grounds.ByStatement("stale-reads-allowed")
	}
	e.SetAside(excuse, "a read of a check has missed an acknowledged write", detail)
}
