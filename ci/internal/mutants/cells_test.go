package mutants

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search"
)

// mutantOfCell has, for each cell that a short search plays first, a mutant that the script of the cell must find.
var mutantOfCell = map[string]string{
	"send-snapshot.sending.new-leader":        "duplicate-snapshot-stops-follower",
	"send-snapshot.sending.node-restart":      "log-behind-snapshot-blocks-start",
	"send-snapshot.installed.node-power":      "log-behind-snapshot-blocks-start",
	"send-snapshot.installed.late-to-leader":  "repeated-compaction-crashes",
	"take-snapshot.written.node-restart":      "duplicate-snapshot-stops-follower",
	"take-snapshot.compacted.new-leaders":     "repeated-compaction-crashes",
	"take-snapshot.overtaken.node-restart":    "repeated-compaction-crashes",
	"send-snapshot.sending.break-to-node":     "lost-read-answer-crashes",
	"send-snapshot.sending.break-to-leader":   "lost-read-answer-crashes",
	"send-snapshot.installing.node-power":     "log-behind-snapshot-blocks-start",
	"send-snapshot.installing.node-restart":   "log-behind-snapshot-blocks-start",
	"send-snapshot.installing.node-timeout":   "forwarded-replies-out-of-step",
	"send-snapshot.installed.break-to-leader": "lost-read-answer-crashes",
	"take-snapshot.synced.leader-restart":     "forwarded-replies-out-of-step",
	"take-snapshot.synced.node-power":         "forwarded-replies-out-of-step",
	"add-member.appended.new-leaders":         "repeated-compaction-crashes",
	"add-member.catching-up.node-restart":     "forwarded-replies-out-of-step",
	"add-member.committed.new-leader":         "forwarded-replies-out-of-step",
	"promote-member.appended.new-leader":      "forwarded-replies-out-of-step",
	"promote-member.committed.new-leader":     "forwarded-replies-out-of-step",
	"remove-member.appended.new-leader":       "snapshot-has-previous-configuration",
	"remove-member.unsent.new-leader":         "snapshot-has-previous-configuration",
	"remove-member.behind-tail.new-leader":    "snapshot-has-previous-configuration",
	"remove-member.appended.reelection":       "forwarded-replies-out-of-step",
	"remove-member.replicated.late-to-leader": "snapshot-has-previous-configuration",
	"remove-member.acknowledged.new-leader":   "snapshot-has-previous-configuration",
	"remove-member.committed.node-restart":    "snapshot-has-previous-configuration",
	"transfer.waiting.reelection":             "lease-outlasts-transfer",
	"transfer.requested.break-to-node":        "lease-outlasts-transfer",
	"transfer.requested.late-to-node":         "lease-outlasts-transfer",
	"transfer.elected.new-leader":             "lease-outlasts-transfer",
	"replay.alone.late-to-node":               "forwarded-replies-out-of-step",
	"forward.committed.new-leader":            "forwarded-replies-out-of-step",
}

// enterSource loads the mutants of a directory below ci/mutants, and makes their source the working directory.
func enterSource(t *testing.T, dir string) []Mutant {
	dir, err := filepath.Abs(filepath.Join("..", "..", "mutants", dir))
	if err != nil {
		t.Fatal(err)
	}
	corpus, err := Load(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	source := t.TempDir()
	if err := WriteSource(t.Context(), corpus, source); err != nil {
		t.Fatal(err)
	}
	t.Chdir(source)
	return corpus
}

func TestEachLikelyCellIsValidForTheCorrectNodeAndFindsItsMutant(t *testing.T) {
	testenv.Nightly(t)
	enterSource(t, "field")
	play := func(cell, mutant string, want harness.Status) {
		o := (&Mutant{Name: mutant, Rule: cell}).Search(false)
		o.Plan.Seed, o.Plan.Runs = 1, t.TempDir()
		o.Tests, o.Budget = 20, time.Hour
		if want == harness.StatusValid {
			o.Tests = 5
		}
		found, err := search.Run(t.Context(), harness.Runner{}, o)
		if err != nil {
			t.Fatalf("%s: %v", cell, err)
		}
		if found.Status != int(want) {
			t.Errorf("%s with the mutant %q: %s, want %s: %s", cell, mutant, found.Verdict, want, found.Headline)
		}
	}
	for _, rule := range rules.Cells() {
		if !rule.Cell.IsLikely {
			continue
		}
		play(rule.Name, "", harness.StatusValid)
		if mutant, has := mutantOfCell[rule.Name]; has {
			play(rule.Name, mutant, harness.StatusInvalid)
		} else {
			t.Errorf("%s has no mutant", rule.Name)
		}
	}
}
