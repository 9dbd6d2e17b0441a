package mutants

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/script/rules"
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

// needsMoreSeeds has the cells whose first three seeds are mostly undecided, or miss their mutant.
var needsMoreSeeds = map[string]bool{
	"take-snapshot.overtaken.node-restart": true, "add-member.appended.new-leaders": true,
	"send-snapshot.installing.node-power": true, "send-snapshot.installing.node-restart": true,
}

// buildFieldMutants builds the correct node, and the mutants that were written from public bug reports.
func buildFieldMutants(t *testing.T) *builds {
	root, err := build.SourceRoot()
	if err != nil {
		t.Fatal(err)
	}
	corpus, err := Load(filepath.Join(root, "ci", "mutants", "field"), nil)
	if err != nil {
		t.Fatal(err)
	}
	built, err := buildAll(t.Context(), append(corpus, Mutant{Name: correct}), root, t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	return built
}

func TestEachLikelyCellIsValidForTheCorrectNodeAndFindsItsMutant(t *testing.T) {
	testenv.Nightly(t)
	built := buildFieldMutants(t)
	play := func(cell, mutant string, want harness.Status) {
		seeds := "--seeds=3"
		if needsMoreSeeds[cell] {
			seeds = "--seeds=20"
		}
		command := exec.CommandContext(t.Context(), built.checker(mutant), "simulate", "--rule="+cell, "--seed=1",
			seeds, "--runs="+t.TempDir())
		command.Env = []string{environment(mutant)}
		out, err := command.CombinedOutput()
		if command.ProcessState.ExitCode() != int(want) {
			t.Errorf("%s with the mutant %q: %v, want %s\n%s", cell, mutant, err, want, out)
		}
	}
	for _, rule := range rules.Cells() {
		if !rule.Cell.IsLikely {
			continue
		}
		play(rule.Name, correct, harness.StatusValid)
		if mutant, has := mutantOfCell[rule.Name]; has {
			play(rule.Name, mutant, harness.StatusInvalid)
		} else {
			t.Errorf("%s has no mutant", rule.Name)
		}
	}
}
