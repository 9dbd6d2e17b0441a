package verdict

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestOnlyTheUserOfASystemFileIsToldOfItsKeys(t *testing.T) {
	for _, hasFile := range []bool{true, false} {
		run := &rundir.Run{Facts: rundir.Facts{Nodes: []string{"n1"}, StatusAdvice: "own words"}}
		run.History = new(histories.History)
		o := Options{HasSystemFile: hasFile, QuorumServes: new(service.QuorumServes)}
		if note := UncheckedNote(Judge(t.Context(), run, o).Results); strings.Contains(note, "system file") != hasFile {
			t.Errorf("with a file: %v: %s", hasFile, note)
		}
		for _, isUnknown := range []bool{true, false} {
			faults := checkers.Result{Evidence: &checkers.FaultsEvidence{Landed: 1, LeaderUnknown: isUnknown}}
			note := strings.Join(leaderNotes(&run.Facts, []checkers.Result{faults}, o), "")
			if strings.Contains(note, "system file") != (isUnknown && hasFile) ||
				strings.Contains(note, "own words") != (isUnknown && !hasFile) {
				t.Errorf("with a file: %v, and an unknown leader: %v: %q", hasFile, isUnknown, note)
			}
		}
	}
}
