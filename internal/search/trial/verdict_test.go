package trial

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestOnlyACrashNeedsTheSameReasonToFailLikeAnotherTest(t *testing.T) {
	withExit := func(kind, line string) *rundir.Judgement {
		exits := &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Exit: &histories.Exit{Tail: []string{line}}}}}
		return &rundir.Judgement{Kind: kind, Results: []checkers.Result{{Verdict: checkers.Invalid, Evidence: exits}}}
	}
	for kind, want := range map[string]bool{"stale-read": true, "crash": false} {
		o := &Outcome{Judgement: withExit(kind, "panic: the snapshot is missing")}
		if got := o.FailsLike(withExit(kind, "panic: the log has a gap")); got != want {
			t.Errorf("%s with another exit: %t, want %t", kind, got, want)
		}
		if !o.FailsLike(o.Judgement) || o.FailsLike(withExit("lost-write", "panic: the snapshot is missing")) {
			t.Errorf("%s does not fail like itself, or fails like a lost write", kind)
		}
	}
}
