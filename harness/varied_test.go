package harness

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/script/rules"
)

// playVaried plays a script on the reference node, which must not be accused. It returns nil if the simulator lacks a
// fault of the script.
func playVaried(t *testing.T, script rules.Rule, seed uint64) []histories.Event {
	t.Helper()
	if !canPlay(t, script) {
		return nil
	}
	_, history := playScript(t, script, script.Sizes()[0], seed)
	for _, attempt := range evidence.Attempts(history) {
		claims := attempt.With(evidence.ScriptConfirmed, evidence.ScriptSnapshot, evidence.ScriptForbidden,
			evidence.ScriptViolated, evidence.ScriptStalled)
		if len(claims) > 0 {
			t.Errorf("%s is varied, but claims that %s", script.Name, claims[0].Text)
		}
	}
	return history
}

func countMoves(history []histories.Event, text string) (count int) {
	for _, e := range history {
		if e.F == evidence.ScriptEvent && strings.Contains(e.Error, text) {
			count++
		}
	}
	return count
}

func TestAVariationAddsItsMoveToAScript(t *testing.T) {
	testenv.Slow(t)
	t.Cleanup(session.EndSimulators)
	for name, move := range map[string]string{
		"late-append+restart":                      "a restart of",
		"late-append+power-failure":                "the power of",
		"snapshot-is-complete+pause-instead":       "is paused",
		"deposed-leader-read+crash-instead":        "a crash ends",
		"paused-leader-read+power-failure-instead": "the power of",
		"log-survives-restart+cut-instead":         "all links of",
		"log-is-repaired+cut-instead":              "is lost",
		"leader-is-replaced+late-messages":         "longer",
		"leader-is-replaced+held-messages":         "are held back",
		"log-is-repaired+slow-disk":                "fsync",
		"leader-is-replaced+no-writes":             "wins an election",
		"log-is-repaired+no-writes":                "are left out",
		"follower-read+learner":                    "becomes a learner",
		"log-is-repaired+promotion-instead":        "the promotion of",
		"log-is-repaired+demotion-instead":         "the demotion of",
	} {
		varied, exists := rules.Named(name)
		if !exists {
			t.Fatalf("there is no script %s", name)
		}
		originalName, _, _ := strings.Cut(name, "+")
		original, _ := rules.Named(originalName)
		if _, history := playScript(t, original, original.Sizes()[0], 1); countMoves(history, move) > 0 {
			t.Errorf("%s has the move %q without a variation", originalName, move)
		}
		if countMoves(playVaried(t, varied, 1), move) == 0 && countMoves(playVaried(t, varied, 2), move) == 0 {
			t.Errorf("%s has no move %q", name, move)
		}
	}
}

func TestNoVariedScriptAccusesTheReferenceNode(t *testing.T) {
	testenv.Nightly(t)
	t.Cleanup(session.EndSimulators)
	played, changed := 0, 0
	for i, script := range rules.VariedScripts() {
		history := playVaried(t, script, uint64(i+1))
		if history == nil {
			continue
		}
		played++
		if script.ReachIn(history).Why == "" {
			changed++
		} else {
			t.Logf("%s: %s", script.Name, script.ReachIn(history).Why)
		}
	}
	if changed < played*8/10 {
		t.Errorf("only %d of %d scripts made their change", changed, played)
	}
}
