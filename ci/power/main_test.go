package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/ci/internal/mutants"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestEachResultIsComparedWithWhatItsHeaderExpects(t *testing.T) {
	bug, hard := mutants.Mutant{CaughtBy: []string{"exits"}}, mutants.Mutant{Needs: "luck"}
	correct := mutants.Mutant{Correct: "it is harmless"}
	invalid := &results.Exploration{Status: int(harness.StatusInvalid), Failures: []results.Failure{{Checker: "logs"}}}
	valid, unknown := new(results.Exploration), &results.Exploration{Status: int(harness.StatusUnknown)}
	for _, c := range []struct {
		mutant mutants.Mutant
		found  *results.Exploration
		want   string
	}{
		{bug, invalid, "found"}, {bug, valid, "MISSED"}, {bug, unknown, "UNDECIDED"},
		{hard, invalid, "found"}, {hard, valid, "not found"},
		{correct, invalid, "ACCUSED"}, {correct, valid, "valid"}, {correct, unknown, "UNDECIDED"},
	} {
		if got := rowOf(c.mutant, c.found); got.Result != c.want || got.IsExpected != (c.want == strings.ToLower(c.want)) {
			t.Errorf("got %+v, want %s", got, c.want)
		}
	}
}

func TestOneSimulatorTellsAMutantFromACorrectVariant(t *testing.T) {
	testenv.Slow(t)
	patches := t.TempDir()
	for _, name := range []string{"local-reads.patch", "no-pipelining.patch"} {
		text, err := os.ReadFile(filepath.Join("..", "mutants", name))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(patches, name), text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(t.TempDir()) // This restores the working directory, which the measurement changes.
	var out bytes.Buffer
	status := run(t.Context(), []string{"-patches", patches, "-seeds=2", "-correct-budget=5m", "-json"}, &out)
	var results []string
	for line := range bytes.Lines(out.Bytes()) {
		var r row
		if err := json.Unmarshal(line, &r); err != nil {
			t.Fatal(err)
		}
		results = append(results, r.Name+" "+r.Result)
	}
	if status != harness.StatusValid || strings.Join(results, ", ") != "local-reads found, no-pipelining valid" {
		t.Errorf("status %s:\n%s", status, &out)
	}
}
