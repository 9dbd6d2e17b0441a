package search

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/script/rules"
)

func TestEachOperationOfAProcedureFailsInTurnUntilTheProcedureCompletes(t *testing.T) {
	s := calibratedWith(t, harness.DefaultPlan(), true)
	s.prepareDiskErrors()
	played := make(map[string][]string)
	for range 1000 {
		series, next := s.nextDiskError()
		if series == nil {
			continue
		}
		if series.passes > 0 {
			break
		}
		name := next.rule()
		played[series.Procedure] = append(played[series.Procedure], name[strings.LastIndex(name, ".")+1:])
		switch {
		case series.Procedure == "take-snapshot":
			series.advance(rules.Reach{Why: "it takes none"})
		case series.next < map[string]int{"fsync": 2, "write": 1}[series.Operation]:
			series.advance(rules.Reach{Evidence: []string{"it has failed"}})
		default:
			series.advance(rules.Reach{Unobserved: "there is no such operation"})
		}
	}
	for procedure, want := range map[string]string{
		"vote":          "fsync-1 fsync-2 fsync-3 write-1 create-1 write-2",
		"take-snapshot": "fsync-1 fsync-1 write-1 write-1 create-1 create-1",
	} {
		if !slices.Equal(played[procedure], strings.Fields(want)) {
			t.Errorf("the first pass of %s has %q", procedure, played[procedure])
		}
	}
}

func TestNoDiskFailsInASystemThatKeepsNoData(t *testing.T) {
	s := calibratedWith(t, harness.DefaultPlan(), false)
	s.prepareDiskErrors()
	if why := s.result.DiskErrors[0].Why; len(s.diskErrors.series) > 0 || !strings.Contains(why, "data") {
		t.Errorf("%d series remain, and the first is left out because %q", len(s.diskErrors.series), why)
	}
}
