package kinds

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/script/rules"
)

// Package harness tests the other variations with the adapter in Go.
func TestAVariationInjectsItsFaultAndDoesNotAccuseAWholeProgram(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
	for name, fault := range map[string]string{
		"late-append+stop": "term", "log-is-repaired+removal-instead": "remove-running",
	} {
		script, _ := rules.Named(name)
		history := historyOfScript(t, "../../docs/examples/raftnode.yaml", script, nil, script.Sizes()[0], 1)
		if !slices.ContainsFunc(history, func(e histories.Event) bool { return e.Fault != nil && e.Fault.Name == fault }) {
			t.Errorf("%s has not injected %s", name, fault)
		}
		if reach := script.ReachIn(history); !strings.Contains(reach.Unobserved, "no situation") {
			t.Errorf("%s should have made its change, and confirmed nothing: %+v", name, reach)
		}
	}
}
