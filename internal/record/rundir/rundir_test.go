package rundir

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
)

func TestGitIgnoresOnlyADirectoryOfRunsThatCapsizeHasMade(t *testing.T) {
	existing := t.TempDir()
	made := filepath.Join(existing, "out", "runs")
	for _, runs := range []string{existing, made + "/", made} {
		if _, err := Create(runs, "test", time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	for dir, want := range map[string]bool{existing: false, filepath.Dir(made): false, made: true} {
		rules, _ := os.ReadFile(filepath.Join(dir, ".gitignore"))
		if ignored := strings.HasSuffix(string(rules), "\n*\n"); ignored != want {
			t.Errorf("%s has the rules %q", dir, rules)
		}
	}
}

func TestSeveralWritersOfOneFileLeaveOneOfTheirTexts(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "verdict.json")
	var writers sync.WaitGroup
	for _, letter := range "abcd" {
		writers.Go(func() {
			for range 100 {
				err := files.WriteFile(path, []byte(strings.Repeat(string(letter), 4096)))
				text, _ := os.ReadFile(path)
				if err != nil || len(text) != 4096 || strings.Trim(string(text), string(text[:1])) != "" {
					t.Errorf("the file has %d bytes, or a mixture: %v", len(text), err)
					return
				}
			}
		})
	}
	writers.Wait()
	if entries, _ := os.ReadDir(dir); len(entries) != 1 {
		t.Errorf("the directory has %v", entries)
	}
}

func TestTheFactsDescribeTheMachine(t *testing.T) {
	e := environment()
	if e.OS == "" || e.Processors < 1 || e.Go == "" {
		t.Errorf("%+v", e)
	}
}

func TestASimulatorThatWasKilledHasNotSavedItsHistory(t *testing.T) {
	for name, c := range map[string]struct {
		isInterrupted bool
		events        []histories.Event
		want          bool
	}{
		"it ran to its end":                {false, nil, false},
		"it was killed":                    {true, nil, true},
		"it was killed after a final read": {true, []histories.Event{{Final: true}}, false},
	} {
		r := &Run{History: &histories.History{Events: c.events}}
		r.Facts.Virtual, r.Facts.Interrupted, r.Facts.Ended = true, c.isInterrupted, time.Now()
		if r.HistoryCut() != c.want {
			t.Errorf("%s: the history counts as cut: %t", name, !c.want)
		}
	}
}
