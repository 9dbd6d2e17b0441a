package mutants

import (
	"os"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/reports"
)

func TestATableIsShownWithEarlierOnes(t *testing.T) {
	runs := t.TempDir()
	table := func(seeds uint64) *reports.Power {
		return &reports.Power{Mutants: []reports.Mutant{{
			Name: "local-reads", Virtual: reports.Detection{Checker: "linearizability", Seeds: seeds, Seconds: 1},
		}}}
	}
	if _, err := Save(runs, table(41)); err != nil {
		t.Fatal(err)
	}
	path, err := Save(runs, table(42))
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, now := strings.Index(string(page), ">41<"), strings.Index(string(page), ">42<")
	if before < 0 || now < before {
		t.Errorf("the page does not have both tables in their order:\n%s", page)
	}
}
