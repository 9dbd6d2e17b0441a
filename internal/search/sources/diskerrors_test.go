package sources

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

func TestEachOperationOfAProcedureFailsInTurnUntilTheProcedureCompletes(t *testing.T) {
	s := NewDiskErrors(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */))
	// The simulated procedures have two fsyncs and one write, and create no file. The system takes no snapshots.
	operations := map[string]int{"fsync": 2, "write": 1}
	played := make(map[string][]string)
	isInFirstPass := func(d *diskSeries) bool { return d.passes == 0 }
	for slices.ContainsFunc(s.series, isInFirstPass) {
		series := s.series[slices.IndexFunc(s.series, isInFirstPass)]
		next, err := s.testOf(series)
		if next == nil || err != nil {
			t.Fatalf("got %v, %v, want a test of %s", next, err, series.Procedure)
		}
		// The last part of the name of a script is the operation that fails, such as fsync-2.
		name := next.Rule()
		played[series.Procedure] = append(played[series.Procedure], name[strings.LastIndex(name, ".")+1:])
		switch {
		case series.Procedure == "take-snapshot":
			series.advance(rules.Reach{Why: "it takes none"})
		case series.next < operations[series.Operation]:
			series.advance(rules.Reach{Evidence: []string{"it has failed"}})
		default:
			series.advance(rules.Reach{Unobserved: "there is no such operation"})
		}
	}
	for procedure, want := range map[string]string{
		// Each series ends with the first operation that does not exist.
		"vote": "fsync-1 fsync-2 fsync-3 write-1 write-2 create-1",
		// Each series ends after its first script has missed the procedure maxSeriesMisses times.
		"take-snapshot": "fsync-1 fsync-1 write-1 write-1 create-1 create-1",
	} {
		if !slices.Equal(played[procedure], strings.Fields(want)) {
			t.Errorf("the first pass of %s has %q, want %s", procedure, played[procedure], want)
		}
	}
}

func TestASeriesWaitsForTheOutcomeOfItsTest(t *testing.T) {
	s := NewDiskErrors(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */))
	var running []*trial.Test
	next := nextOf(t, nil, s)
	for test := next(); test != nil; test = next() {
		running = append(running, test)
	}
	if len(running) != len(s.series) {
		t.Fatalf("%d tests have begun, want one for each of %d series", len(running), len(s.series))
	}
	for _, test := range running {
		o := subjecttest.Ran(t, "")
		o.Test = *test
		s.Observe(o)
	}
	for _, series := range s.series {
		if series.isRunning {
			t.Errorf("the series %+v still runs, want it to have ended", series.line)
		}
		if series.line.Tests != 1 {
			t.Errorf("the series %+v has %d tests, want 1", series.line, series.line.Tests)
		}
	}
}

func TestNoDiskFailsInASystemThatKeepsNoData(t *testing.T) {
	s := NewDiskErrors(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), false /* isDurable */))
	var result results.Exploration
	s.Report(&result)
	if got := s.Offers(); len(got) != 0 {
		t.Errorf("the offers are %v, want none", got)
	}
	if why := result.DiskErrors[0].Why; !strings.Contains(why, "data") {
		t.Errorf("the first series is left out because %q, want a reason that names `data`", why)
	}
}

func TestASeriesOfShortSearchesContinuesWithTheDiskErrorThatHasWaitedLongest(t *testing.T) {
	subj := subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)
	subj.Rotation = new(results.Rotation)
	var tried []string
	for range len(NewDiskErrors(subj).series) + 1 {
		subj.Rotation = subj.Rotation.Next()
		s := NewDiskErrors(subj)
		next := nextOf(t, subj.Rotation, s)()
		if slices.Contains(tried, next.Rule()) {
			t.Fatalf("%s is repeated after only %q", next.Rule(), tried)
		}
		tried = append(tried, next.Rule())
		// A test with a violation lets its series move on.
		o := subjecttest.Ran(t, "crash", checkers.Result{Checker: "crashes", Verdict: checkers.Invalid})
		o.Test = *next
		s.Observe(o)
	}
	if !slices.ContainsFunc(tried, func(name string) bool { return strings.HasSuffix(name, "-2") }) {
		t.Errorf("no series has continued with its second operation: %q", tried)
	}
}
