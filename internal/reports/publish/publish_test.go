package publish

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/reports"
)

func TestTheReportShowsWhatIsKnownOfTheMachine(t *testing.T) {
	fields := environmentFields(rundir.Environment{OS: "linux/amd64", Processors: 2, Go: "go1.26"})
	want := []reports.Field{{Key: "system", Value: "linux/amd64"}, {Key: "processors", Value: "2"}, {Key: "Go", Value: "go1.26"}}
	if !slices.Equal(fields, want) {
		t.Errorf("%v", fields)
	}
	if fields := environmentFields(rundir.Environment{}); fields != nil {
		t.Errorf("of a run that did not record it: %v", fields)
	}
}
