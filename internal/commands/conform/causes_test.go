package conform

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/systems"
)

// asked is a system that is ready whenever a function says so.
type asked struct {
	systems.System
	ready func() error
}

func (a asked) Capabilities() systems.Capabilities {
	return systems.Capabilities{Ready: func(context.Context, clusters.Cluster, string) error { return a.ready() }}
}

func TestANodeThatIsDownMustNotBeReady(t *testing.T) {
	for want, whileDown := range map[Outcome]error{Kept: errors.New("connection refused"), Broken: nil} {
		s := newStore(t, "")
		b := &bench{
			System: asked{ready: func() error { return whileDown }}, Cluster: s, Try: s.try,
			Limit: time.Minute, Serves: func(context.Context) (string, error) { return "", nil }}
		if outcome, seen := readiness(t.Context(), b); outcome != want {
			t.Errorf("%s, want %s: %s", outcome, want, seen)
		}
	}
}

func TestAnErrorOfAFollowerSuggestsItsRule(t *testing.T) {
	refusal := answers.Error{Text: "503: not the leader"}
	cluster := []string{"n1", "n2", "n3"}
	if advice := followerAdvice(refusal, cluster); !strings.Contains(advice, "means: not-leader") {
		t.Errorf("the advice for a refusal is %q", advice)
	}
	if advice := followerAdvice(refusal, cluster[:1]) + followerAdvice(context.DeadlineExceeded, cluster); advice != "" {
		t.Errorf("a single node or a timeout gets the advice %q", advice)
	}
}

func TestASystemWithoutSwapsIsSentNone(t *testing.T) {
	for _, name := range ofSwaps {
		for swapless, want := range map[bool]Outcome{true: Untested, false: Kept} {
			g := guarantee{name: name, test: func(context.Context, *bench) (Outcome, string) { return Kept, "" }}
			b := &bench{Swapless: swapless}
			if f := b.test(t.Context(), g, nil); f.Outcome != want {
				t.Errorf("%s is %s, want %s: %s", name, f.Outcome, want, f.Seen)
			}
		}
	}
}

func TestWhateverIsDeclaredMustMatch(t *testing.T) {
	for says, can := range map[string]systems.Capabilities{
		"none has stayed silent": {VoteLine: regexp.MustCompile(`voted for (\w+)`)},
		"vote-line: ":            {VoteLine: regexp.MustCompile(`votes for (\w+)`)},
		"status.last: silent":    {Mistake: func() error { return errors.New("status.last: silent") }},
	} {
		b := guardedBench(t, func(string) error { return nil })
		b.capabilities = can
		b.Log = func(_ context.Context, _ string, do func(string)) { do("voted for n1") }
		outcome, seen := declarationsMatch(t.Context(), b)
		if !strings.HasPrefix(seen, says) || (outcome == Kept) != (says == "none has stayed silent") {
			t.Errorf("%s: %s, want %s", outcome, seen, says)
		}
	}
}
