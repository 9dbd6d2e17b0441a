package simulation

import (
	"context"
	"os"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/search/replay"
)

// tries is how often a single seed is tried if its runs differ, as they do without the hooks.
const tries = 20

// repeat tries one seed until it fails, or until two runs have the same history.
func (s *searching) repeat(seed uint64, start func(*Node) (Server, error)) {
	s.t.Helper()
	ctx, cancel := s.until(0)
	defer cancel()
	want := wanted{Report: true, History: true}
	var before replay.Record
	for try := 1; try <= tries; try++ {
		var m message
		if os.Getenv(overlayVariable) == never {
			m = s.tryHere(seed, want, start)
		} else {
			m = s.attempt(ctx, s.plan, seed, 1, 1, want)
		}
		switch {
		case m.Failure != "":
			s.count(m)
			s.countAborted(m)
			defer s.publish()
			s.t.Fatalf("try %d: %s", try, s.explain(m))
		case !m.Done:
			s.t.Fatalf("seed %d was not finished: raise -timeout", seed)
		case s.hooked && slices.Equal(m.History, before):
			s.t.Logf("seed %d did not fail, and gave the same history twice", seed)
			return
		}
		if ctx.Err() != nil {
			s.t.Logf("seed %d did not fail in the %d tries for which there was time", seed, try)
			return
		}
		before = m.History
	}
	s.t.Logf("seed %d did not fail in %d tries, whose histories can differ", seed, tries)
}

// tryHere runs a seed in this process, where a debugger sees it.
func (s *searching) tryHere(seed uint64, want wanted, start func(*Node) (Server, error)) (last message) {
	s.t.Helper()
	if _, limited := s.t.Deadline(); !limited {
		watchdog.Disable() // as under a debugger, where virtual time stands still while a person steps through the code
	}
	one := share{Seed: s.plan.textOf(seed), Runs: 1, Each: 1, wanted: want}
	one.try(s.t, s.plan, start, func(m message) { last = m }, func() bool { return true })
	return last
}

// compareAgain runs the test of a failure in a new simulator, and compares the histories.
func (s *searching) compareAgain(ctx context.Context, f failed) replay.Comparison {
	if !s.hooked {
		return withoutHooks
	}
	again := s.attempt(ctx, f.plan, f.Seed, 1, 1, wanted{Checker: f.Checker, History: true})
	if !again.Done && again.Failure == "" {
		return replay.Comparison{Text: "the time has ended before a new process could repeat the failure"}
	}
	return replay.Compare(f.History, again.History, again.Failure != "" && again.Checker == f.Checker)
}

var withoutHooks = replay.Comparison{
	Text: "without the hooks for virtual time, the order of goroutines differs each time, so the command tries its " +
		"seed several times",
}

// versionWarning returns the warning about a value of CAPSIZE_SEED that another version has printed, or nothing.
func versionWarning(plan *Plan) string {
	if plan.version != "" && self.Revision() != "" {
		return replay.VersionWarning(plan.version, self.Revision())
	}
	return ""
}
