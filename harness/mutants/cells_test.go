package mutants

import (
	"os/exec"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// mutantOfCell has, for cells that a short search plays first, a mutant that the script of the cell must find.
var mutantOfCell = map[string]string{
	"send-snapshot.sending.new-leader":        "duplicate-snapshot-stops-follower",
	"send-snapshot.installed.late-to-leader":  "repeated-compaction-crashes",
	"take-snapshot.written.node-restart":      "duplicate-snapshot-stops-follower",
	"take-snapshot.compacted.new-leaders":     "repeated-compaction-crashes",
	"take-snapshot.overtaken.node-restart":    "repeated-compaction-crashes",
	"remove-member.appended.new-leader":       "snapshot-has-previous-configuration",
	"remove-member.appended.reelection":       "snapshot-has-previous-configuration",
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

func TestTheLikelyCellsFindTheirMutantsAndDoNotAccuseTheCorrectNode(t *testing.T) {
	testenv.Nightly(t)
	_, built := buildFieldMutants(t)
	for cell, mutant := range mutantOfCell {
		for selected, isFaulty := range map[string]bool{mutant: true, "": false} {
			command := exec.CommandContext(t.Context(), built.checker(mutant), "simulate", "--rule="+cell, "--seed=1",
				"--seeds=3", "--runs="+t.TempDir())
			command.Env = []string{environment(selected)}
			out, err := command.CombinedOutput()
			if isInvalid := command.ProcessState.ExitCode() == int(harness.StatusInvalid); isInvalid != isFaulty {
				t.Errorf("%s with the mutant %q: %v\n%s", cell, selected, err, out)
			}
		}
	}
}
