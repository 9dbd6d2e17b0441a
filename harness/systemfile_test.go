package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

func TestARepetitionSaysThatTheSystemFileHasChanged(t *testing.T) {
	original := filepath.Join(t.TempDir(), "mine.yaml")
	text := mistakes.WithExamples(command.MarkedStarter(original, ""))
	if err := os.WriteFile(original, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	plan := DefaultPlan()
	plan.SystemFile = original
	for range 2 { // the copy of a copy knows the original too
		run := Directory(t.TempDir())
		if err := mustResolve(t, plan).copySystemFile(run); err != nil {
			t.Fatal(err)
		}
		plan.SystemFile = run.System()
	}
	if notes := mustResolve(t, plan).notesOnCopy(); len(notes) > 0 {
		t.Errorf("before the change: %q", notes)
	}
	if err := os.WriteFile(original, []byte(text+"checksums: true\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if notes := mustResolve(t, plan).notesOnCopy(); len(notes) != 1 || !strings.Contains(notes[0], original+" has changed") {
		t.Errorf("after the change: %q", notes)
	}
}

func TestAFileWhoseNodesAllNeverLeadGetsAWarning(t *testing.T) {
	plan := DefaultPlan()
	plan.SystemFile = filepath.Join(t.TempDir(), "mine.yaml")
	text := mistakes.WithExamples(command.MarkedStarter(plan.SystemFile, "")) + "never-lead: [n1, n2, n3]\n"
	if err := os.WriteFile(plan.SystemFile, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	for nodes, want := range map[int]bool{3: true, 5: false} {
		plan.Nodes = nodes
		if warnings := strings.Join(Warnings(&plan), "\n"); strings.Contains(warnings, "never-lead") != want {
			t.Errorf("%d nodes: %q", nodes, warnings)
		}
	}
}
